apiVersion: mesh-audit/v1alpha3
kind: AcceptedChange
reason: The cart service is retired.
requests:
- host: cart.shop.svc.cluster.local
  port: 80
  from: [shop/web, (potential clients)]
  outcome: NoSuchHost
edits:
- name: Service/shop/cart
  digests: [3eec7ff8]
