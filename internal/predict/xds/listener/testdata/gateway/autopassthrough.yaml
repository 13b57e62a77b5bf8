# AUTO_PASSTHROUGH leads to the SNI-DNAT cluster of each port and subset under its hosts.
apiVersion: networking.istio.io/v1
kind: Gateway
metadata:
  name: g
  namespace: edge
  creationTimestamp: '2024-03-01T09:01:00Z'
spec:
  selector:
    istio: edge-gw
  servers:
  - port:
      number: 15443
      protocol: TLS
      name: tls
    hosts:
    - '*.auth.svc.cluster.local'
    tls:
      mode: AUTO_PASSTHROUGH
