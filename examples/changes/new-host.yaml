apiVersion: networking.istio.io/v1
kind: ServiceEntry
metadata: {name: maps, namespace: shop}
spec:
  hosts: [api.maps.example]
  resolution: DNS
  ports: [{number: 443, name: tls, protocol: TLS}]
