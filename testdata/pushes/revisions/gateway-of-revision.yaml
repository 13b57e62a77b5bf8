# Only the canary revision reads this Gateway.
apiVersion: networking.istio.io/v1
kind: Gateway
metadata:
  name: eastwest
  namespace: edge
  labels: {istio.io/rev: canary}
spec:
  selector: {istio: eastwest}
  servers:
  - hosts: ['*.pay.svc.cluster.local']
    port: {name: tls, number: 15443, protocol: TLS}
    tls: {mode: AUTO_PASSTHROUGH}
