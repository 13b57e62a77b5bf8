apiVersion: networking.istio.io/v1
kind: ServiceEntry
metadata:
  name: maps
  namespace: shop
spec:
  hosts: [api.maps.example]
  resolution: DNS
  ports:
  - {number: 443, name: tls, protocol: TLS}
---
# The sidecars in this namespace receive only its own hosts.
apiVersion: networking.istio.io/v1
kind: Sidecar
metadata:
  name: default
  namespace: shop
spec:
  egress:
  - hosts: ["./*"]
