apiVersion: mesh-audit/v1alpha1
kind: AcceptedChange
reason: The cart no longer uses the ledger
environments: [default]
requests:
- host: ledger.billing.svc.cluster.local
  port: 8080
  from: [shop/cart]
  only: [/]
  outcome: Passthrough
