apiVersion: mesh-audit/v1alpha1
kind: AcceptedChange
reason: The change is reviewed.
inputs: [mesh]
requests:
- host: cart.shop.svc.cluster.local
  port: 80
  from: ['*']
  only: [/]
  outcome: unknown after edit 79ee08cbdb32
unanalyzed:
- name: AuthorizationPolicy/shop/invalid
  digest: bd4a4043
