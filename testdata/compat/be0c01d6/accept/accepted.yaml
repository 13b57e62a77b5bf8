apiVersion: mesh-audit/v1alpha1
kind: AcceptedChange
reason: Rotate the key
inputs: [change.yaml]
requests:
- host: cart.shop.svc.cluster.local
  port: 80
  from: [shop/cart, shop/web]
  only: [/ x-api-key=PLANTED-old-exact, /api/ x-api-key=PLANTED-old-exact, /api/x x-api-key=PLANTED-old-exact]
  outcome: 403 DeniedByPolicy
  allowed: 'conditions=[with header x-api-key: PLANTED-a-second-key] or paths=[/api/*],conditions=[with header x-api-key: PLANTED-new-exact]'
- host: web.shop.svc.cluster.local
  port: 80
  from: [shop/cart, shop/web]
  only: [/]
  outcome: unknown after edit fc19593f5d85
