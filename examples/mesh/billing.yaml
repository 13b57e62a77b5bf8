# Without exportTo, every namespace can receive this host.
apiVersion: networking.istio.io/v1
kind: ServiceEntry
metadata:
  name: cards
  namespace: billing
spec:
  hosts: [api.cards.example]
  resolution: DNS
  ports:
  - {number: 443, name: tls, protocol: TLS}
