# The proxies in pay use their own definition of a.example.com.
apiVersion: networking.istio.io/v1
kind: ServiceEntry
metadata: {name: partners, namespace: shop, creationTimestamp: '2026-01-01T00:00:00Z'}
spec:
  hosts: [a.example.com, b.example.com]
  ports:
  - {name: main, number: 80, protocol: HTTP2}
  resolution: DNS
