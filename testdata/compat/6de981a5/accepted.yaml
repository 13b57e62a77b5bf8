apiVersion: mesh-audit/v1alpha3
kind: AcceptedChange
reason: The CDN moves
requests:
- host: cart.shop.svc.cluster.local
  port: 80
  from: [shop/cart, shop/web]
  only: [/ x-custom-header=feedface-7c21-4b90-8e35-d41a6f08b2c7, / x-custom-header=feedface-7c21-4b90-8e35-d41a6f08b2c7 x-gate=REDACTED--zko59qrv, / x-custom-header=feedface-7c21-4b90-8e35-d41a6f08b2c7 x-gate=REDACTED--zko59qrv x-tenant-id=123e4567-e89b-12d3-a456-426614174000, / x-custom-header=feedface-7c21-4b90-8e35-d41a6f08b2c7 x-gate=x, / x-custom-header=feedface-7c21-4b90-8e35-d41a6f08b2c7 x-tenant-id=123e4567-e89b-12d3-a456-426614174000, / x-custom-header=feedface-7c21-4b90-8e35-d41a6f08b2c7 x-tenant-id=x]
  outcome: 503 NoCluster
growth:
- measure: total
  bytes: 2556
  baseBytes: 33696
  causes: [ServiceEntry/shop/maps, VirtualService/shop/cart]
edits:
- name: ServiceEntry/shop/maps
  digests: [9e862523]
- name: VirtualService/shop/cart
  digests: [6786de14]
