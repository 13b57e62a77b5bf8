# An edit of mesh/billing.yaml that limits the host to its own namespace.
apiVersion: networking.istio.io/v1
kind: ServiceEntry
metadata:
  name: cards
  namespace: billing
spec:
  hosts: [api.cards.example]
  exportTo: ["."]
  resolution: DNS
  ports:
  - {number: 443, name: tls, protocol: TLS}
