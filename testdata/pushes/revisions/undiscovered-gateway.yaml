# discoverySelectors exclude the namespace of this Gateway.
apiVersion: networking.istio.io/v1
kind: Gateway
metadata: {name: ingress, namespace: lab}
spec:
  selector: {istio: ingress}
  servers:
  - hosts: ['*.local']
    port: {name: tls, number: 15443, protocol: TLS}
    tls: {mode: AUTO_PASSTHROUGH}
