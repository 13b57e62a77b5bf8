# A filtered AUTO_PASSTHROUGH gateway can see this service, which has no cluster.
apiVersion: networking.istio.io/v1
kind: ServiceEntry
metadata: {name: syslog, namespace: shop, creationTimestamp: '2026-01-01T00:00:00Z'}
spec:
  hosts: [log.example.com]
  ports:
  - {name: main, number: 515, protocol: UDP}
  resolution: DNS
  exportTo: [border]
  addresses: [192.0.2.1]
