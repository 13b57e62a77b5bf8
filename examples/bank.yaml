apiVersion: networking.istio.io/v1
kind: ServiceEntry
metadata: {name: bank, namespace: edge}
spec:
  hosts: ["bank.${SECRET_DOMAIN}"]
  resolution: DNS
  ports: [{number: 443, name: tls, protocol: TLS}]
