# A Sidecar also reaches the waypoints.
apiVersion: networking.istio.io/v1
kind: Sidecar
metadata: {name: new, namespace: legacy}
spec:
  egress:
  - hosts: [./*]
