apiVersion: mesh-audit/v1alpha2
kind: AcceptedChange
reason: Payments moves to an external provider.
environments: [prod]
requests:
- host: payments.billing.svc.cluster.local
  port: 80
  from: [shop/cart]
  only: [/]
  outcome: Passthrough
growth:
- measure: proxy
  bytes: 1319
  causes: [ServiceEntry/billing/maps]
  namespaces: [billing]
edits:
- name: ServiceEntry/billing/maps
  digests: [cf999c6b]
- name: Sidecar/shop/default
  digests: [4379455b]
