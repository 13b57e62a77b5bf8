apiVersion: mesh-audit/v1alpha1
kind: AcceptedChange
reason: The change is reviewed.
inputs: [mesh]
requests:
- host: stock.shop.svc.cluster.local
  port: 80
  from: ['*']
  only: [/]
  outcome: unknown after edit abd924406ce4
unanalyzed:
- name: AuthorizationPolicy/shop/invalid
  digest: 37522eb7
