# Egress listeners: a port, an HTTP proxy, a unix socket; both last resorts.
apiVersion: networking.istio.io/v1
kind: Sidecar
metadata: {name: ports, namespace: a, creationTimestamp: "2024-03-01T08:00:00Z"}
spec:
  workloadSelector: {labels: {app: client}}
  egress:
  - port: {number: 8080, protocol: HTTP, name: http}
    hosts: [./*]
  - port: {number: 15080, protocol: HTTP_PROXY, name: proxy}
    bind: 127.0.0.1
    hosts: [a/*, b/web.b.svc.cluster.local]
  - hosts: [./*, b/*, c/c1.c.svc.cluster.local]
  outboundTrafficPolicy: {mode: REGISTRY_ONLY}
---
apiVersion: networking.istio.io/v1
kind: Sidecar
metadata: {name: socket, namespace: b, creationTimestamp: "2024-03-01T08:00:00Z"}
spec:
  workloadSelector: {labels: {app: other}}
  egress:
  - port: {number: 0, protocol: HTTP, name: http}
    bind: unix:///tmp/x
    hosts: [./*, c/*]
  - hosts: [./*]
  outboundTrafficPolicy:
    mode: ALLOW_ANY
    egressProxy: {host: web.a.svc.cluster.local, port: {number: 80}, subset: v1}
---
apiVersion: networking.istio.io/v1
kind: VirtualService
metadata: {name: web, namespace: b, creationTimestamp: "2024-03-01T08:00:00Z"}
spec:
  hosts: [web, nowhere.example.com]
  http:
  - match: [{uri: {prefix: /a}}]
    route: [{destination: {host: web.a.svc.cluster.local}}]
  - route: [{destination: {host: c1.c.svc.cluster.local}}]
