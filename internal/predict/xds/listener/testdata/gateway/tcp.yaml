# TCP servers take the first tcp route that fits; passthrough servers one chain for each tls match.
apiVersion: networking.istio.io/v1
kind: Gateway
metadata:
  name: g1
  namespace: auth
  creationTimestamp: '2024-03-01T09:01:00Z'
spec:
  selector:
    istio: edge-gw
  servers:
  - port:
      number: 443
      protocol: TLS
      name: tls-p
    hosts:
    - p.example.com
    - q.example.com
    tls:
      mode: PASSTHROUGH
  - port:
      number: 443
      protocol: HTTPS
      name: https-p
    hosts:
    - r.example.com
    tls:
      mode: PASSTHROUGH
  - port:
      number: 9000
      protocol: TCP
      name: tcp
    hosts:
    - '*'
  - port:
      number: 9001
      protocol: TCP
      name: weighted
    hosts:
    - w.example.com
  - port:
      number: 9004
      protocol: TCP
      name: none
    hosts:
    - none.org
  - port:
      number: 9005
      protocol: MONGO
      name: mongo
    hosts:
    - '*'
---
apiVersion: networking.istio.io/v1
kind: Gateway
metadata:
  name: g2
  namespace: edge
  creationTimestamp: '2024-03-01T09:02:00Z'
spec:
  selector:
    istio: edge-gw
  servers:
  - port:
      number: 80
      protocol: HTTP
      name: http
    hosts:
    - bound.com
    bind: 10.1.2.3
  - port:
      number: 80
      protocol: TCP
      name: tcp
    hosts:
    - edge/x.y
    bind: 10.1.2.4
  - port:
      number: 80
      protocol: TCP
      name: lost
    hosts:
    - '*'
    bind: 10.1.2.4
---
apiVersion: networking.istio.io/v1
kind: VirtualService
metadata:
  name: v5
  namespace: auth
  creationTimestamp: '2024-03-01T09:03:00Z'
spec:
  hosts:
  - '*.example.com'
  gateways:
  - g1
  tcp:
  - match:
    - port: 9001
    route:
    - destination:
        host: db.auth.svc.cluster.local
        port:
          number: 9000
        subset: v1
      weight: 20
    - destination:
        host: db.auth.svc.cluster.local
        port:
          number: 9000
        subset: v2
      weight: 80
  - match:
    - port: 9000
    - port: 9005
    route:
    - destination:
        host: db.auth.svc.cluster.local
  tls:
  - match:
    - port: 443
      sniHosts:
      - p.example.com
    route:
    - destination:
        host: db.auth.svc.cluster.local
        port:
          number: 9000
  - match:
    - sniHosts:
      - q.example.com
    - sniHosts:
      - p.example.com
      - z.example.com
    route:
    - destination:
        host: db.auth.svc.cluster.local
        port:
          number: 9000
      weight: 1
    - destination:
        host: bin.auth.svc.cluster.local
      weight: 0
---
apiVersion: networking.istio.io/v1
kind: VirtualService
metadata:
  name: v6
  namespace: auth
  creationTimestamp: '2024-03-01T09:04:00Z'
spec:
  hosts:
  - r.example.com
  gateways:
  - g1
  tls:
  - match:
    - sniHosts:
      - r.example.com
      gateways:
      - auth/g1
    route:
    - destination:
        host: nosuch.host
  http:
  - route:
    - destination:
        host: bin.auth.svc.cluster.local
---
apiVersion: networking.istio.io/v1
kind: VirtualService
metadata:
  name: v7
  namespace: auth
  creationTimestamp: '2024-03-01T09:05:00Z'
spec:
  hosts:
  - x.y
  gateways:
  - edge/g2
  tcp:
  - route:
    - destination:
        host: bin.auth.svc.cluster.local
---
apiVersion: networking.istio.io/v1
kind: VirtualService
metadata:
  name: v8
  namespace: edge
  creationTimestamp: '2024-03-01T09:06:00Z'
spec:
  hosts:
  - x.y
  gateways:
  - g2
  tcp:
  - route:
    - destination:
        host: db.auth.svc.cluster.local
        port:
          number: 9000
