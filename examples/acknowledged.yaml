apiVersion: networking.istio.io/v1
kind: Sidecar
metadata:
  name: default
  namespace: shop
  annotations:
    mesh-audit/ignore: "MA3008 shop/cart to payments.billing: health check"
spec:
  egress:
  - hosts: ["./*"]
