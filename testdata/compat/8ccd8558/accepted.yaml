apiVersion: mesh-audit/v1alpha2
kind: AcceptedChange
reason: Carts expire instead
requests:
- host: cart.shop.svc.cluster.local
  port: 80
  from: [shop/cart, shop/web]
  only: [DELETE /]
  outcome: 403 DeniedByPolicy
  allowed: notMethods=[DELETE]
edits:
- name: AuthorizationPolicy/shop/cart
  digests: [a0f42e61]
