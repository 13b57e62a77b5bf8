apiVersion: mesh-audit/v1alpha1
kind: AcceptedChange
reason: The change is reviewed.
inputs: [mesh]
requests:
- host: cart.shop.svc.cluster.local
  port: 80
  from: [shop/report]
  only: [/]
  outcome: unknown after edit 3af826299c59
- host: pay-canary.shop.svc.cluster.local
  port: 80
  from: [shop/report]
  only: [/]
  outcome: unknown after edit 3af826299c59
- host: pay-primary.shop.svc.cluster.local
  port: 80
  from: [shop/report]
  only: [/]
  outcome: unknown after edit 3af826299c59
- host: pay.shop.svc.cluster.local
  port: 80
  from: [shop/report]
  backend: pay-primary.shop.svc.cluster.local
  only: [/]
  outcome: unknown after edit 3af826299c59
- host: stock.shop.svc.cluster.local
  port: 80
  from: [shop/report]
  only: [/]
  outcome: unknown after edit 3af826299c59
- host: '*'
  port: 80
  from: [shop/report]
  only: [/]
  outcome: unknown after edit 3af826299c59
