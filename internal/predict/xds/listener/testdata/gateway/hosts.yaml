# Hosts of servers and VirtualServices: namespaces, case, wildcards on either side, several VirtualServices for a host, collapsing.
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
      number: 80
      protocol: HTTP
      name: http
    hosts:
    - '*.Example.com'
    - ./own.com
    - '*/any.com'
    - edge/edge.com
    - UPPER.com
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
      number: 8080
      protocol: HTTP2
      name: h2
    hosts:
    - '*'
  - port:
      number: 7001
      protocol: HTTP
      name: empty
    hosts:
    - nobody.com
  - port:
      number: 7003
      protocol: HTTP
      name: bare
    hosts:
    - bare.com
---
apiVersion: networking.istio.io/v1
kind: VirtualService
metadata:
  name: v1
  namespace: auth
  creationTimestamp: '2024-03-01T09:03:00Z'
spec:
  hosts:
  - A.example.com
  - b.example.com
  - own.com
  gateways:
  - g1
  http:
  - match:
    - uri:
        prefix: /x
    route:
    - destination:
        host: bin.auth.svc.cluster.local
  - route:
    - destination:
        host: bin
        port:
          number: 8000
---
apiVersion: networking.istio.io/v1
kind: VirtualService
metadata:
  name: v2
  namespace: auth
  creationTimestamp: '2024-03-01T09:04:00Z'
spec:
  hosts:
  - a.example.com
  - edge.com
  - any.com
  - UPPER.com
  gateways:
  - auth/g1
  - edge/g2
  http:
  - match:
    - uri:
        exact: /y
    - port: 80
      uri:
        exact: /z
    route:
    - destination:
        host: bin.auth.svc.cluster.local
      weight: 30
    - destination:
        host: db.auth.svc.cluster.local
        port:
          number: 9001
      weight: 70
---
apiVersion: networking.istio.io/v1
kind: VirtualService
metadata:
  name: v3
  namespace: edge
  creationTimestamp: '2024-03-01T09:05:00Z'
spec:
  hosts:
  - '*'
  gateways:
  - auth/g1
  - g2
  http:
  - route:
    - destination:
        host: web
---
apiVersion: networking.istio.io/v1
kind: VirtualService
metadata:
  name: v4
  namespace: edge
  creationTimestamp: '2024-03-01T09:06:00Z'
spec:
  hosts:
  - edge.com
  - own.com
  - nobody.com
  gateways:
  - auth/g1
  - g2
  http:
  - match:
    - gateways:
      - edge/g2
    route:
    - destination:
        host: web
        port:
          number: 80
  - match:
    - port: 80
    redirect:
      uri: /r
---
apiVersion: networking.istio.io/v1
kind: VirtualService
metadata:
  name: v5
  namespace: edge
  creationTimestamp: '2024-03-01T09:07:00Z'
spec:
  hosts:
  - h1.com
  - h2.com
  - h3.com
  gateways:
  - g2
  http:
  - route:
    - destination:
        host: web
    mirror:
      host: bin.auth.svc.cluster.local
---
apiVersion: networking.istio.io/v1
kind: VirtualService
metadata:
  name: private
  namespace: auth
  creationTimestamp: '2024-03-01T09:08:00Z'
spec:
  hosts:
  - private.com
  gateways:
  - edge/g2
  exportTo:
  - .
  http:
  - route:
    - destination:
        host: bin
