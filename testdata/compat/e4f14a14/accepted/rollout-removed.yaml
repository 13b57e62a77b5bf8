apiVersion: mesh-audit/v1alpha1
kind: AcceptedChange
reason: The change is reviewed.
inputs: [mesh]
requests:
- host: cart.shop.svc.cluster.local
  port: 80
  from: ['*']
  only: [/]
  outcome: 503 NoHealthyUpstream
unanalyzed:
- name: AuthorizationPolicy/shop/invalid
  digest: 5495498b
