# Only the proxies in pay use this definition of a.example.com.
apiVersion: networking.istio.io/v1
kind: ServiceEntry
metadata: {name: partner, namespace: pay, creationTimestamp: '2026-01-02T00:00:00Z'}
spec:
  hosts: [a.example.com]
  ports:
  - {name: main, number: 80, protocol: HTTP2}
  resolution: DNS
