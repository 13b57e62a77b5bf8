apiVersion: networking.istio.io/v1
kind: ServiceEntry
metadata: {name: maps, namespace: billing}
spec:
  hosts: [api.maps.example]
  resolution: DNS
  ports: [{number: 443, name: tls, protocol: TLS}]
