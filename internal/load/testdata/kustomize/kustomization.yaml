namespace: shop
nameSuffix: -prod
resources:
- base
