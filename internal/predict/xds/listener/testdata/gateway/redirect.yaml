# httpsRedirect makes virtual hosts for every host of the server; without any VirtualService a 404.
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
      number: 80
      protocol: HTTP
      name: http
    hosts:
    - a.com
    - B.com
    - auth/n.com
    tls:
      httpsRedirect: true
  - port:
      number: 80
      protocol: HTTP
      name: http-2
    hosts:
    - a.com
    tls:
      httpsRedirect: true
  - port:
      number: 81
      protocol: HTTP
      name: bare
    hosts:
    - '*'
---
apiVersion: networking.istio.io/v1
kind: VirtualService
metadata:
  name: v
  namespace: edge
  creationTimestamp: '2024-03-01T09:02:00Z'
spec:
  hosts:
  - a.com
  gateways:
  - g
  http:
  - route:
    - destination:
        host: web
