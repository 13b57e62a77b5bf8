apiVersion: mesh-audit/v1alpha1
kind: AcceptedChange
reason: The shop sends no invoices
environments: [prod]
requests:
- host: invoices.billing.svc.cluster.local
  port: 80
  from: [shop/web]
  only: [GET /]
  outcome: 503 NoFilterChain
