apiVersion: mesh-audit/v1alpha1
kind: AcceptedChange
reason: The change is reviewed.
inputs: [mesh]
requests:
- host: pay-canary.shop.svc.cluster.local
  port: 80
  from: ['*']
  only: [/]
  outcome: UndeclaredPort
- host: pay-primary.shop.svc.cluster.local
  port: 80
  from: ['*']
  only: [/]
  outcome: UndeclaredPort
- host: pay.shop.svc.cluster.local
  port: 80
  from: ['*']
  backend: pay-primary.shop.svc.cluster.local
  only: [/]
  outcome: UndeclaredPort
unanalyzed:
- name: AuthorizationPolicy/shop/invalid
  digest: 8cc1af70
