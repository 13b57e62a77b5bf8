# Which VirtualService takes which host: exact and wildcard names, services of
# no registry, port 80, aliases, matches that leave nothing.
apiVersion: networking.istio.io/v1
kind: VirtualService
metadata: {name: two, namespace: a, creationTimestamp: "2024-03-01T08:00:00Z"}
spec:
  hosts: [multi.a.svc.cluster.local, also.example.com]
  http:
  - match: [{port: 8080, uri: {prefix: /only8080}}]
    route: [{destination: {host: web.b.svc.cluster.local}}]
  - route: [{destination: {host: multi.a.svc.cluster.local}}]
---
apiVersion: networking.istio.io/v1
kind: VirtualService
metadata: {name: nowhere, namespace: b, creationTimestamp: "2024-03-01T08:00:00Z"}
spec:
  hosts: [nowhere.example.com, Else.Example.com, "10.9.8.7"]
  http:
  - route: [{destination: {host: auto, port: {number: 8080}}}]
---
apiVersion: networking.istio.io/v1
kind: VirtualService
metadata: {name: to-alias, namespace: b, creationTimestamp: "2024-03-01T08:00:00Z"}
spec:
  hosts: [to-alias.example.com]
  http:
  - route: [{destination: {host: alias.a.svc.cluster.local}}]
---
apiVersion: networking.istio.io/v1
kind: VirtualService
metadata: {name: wildcard, namespace: c, creationTimestamp: "2024-03-01T07:00:00Z"}
spec:
  hosts: ["*.example.com"]
  http:
  - match: [{uri: {prefix: /w}}]
    route: [{destination: {host: c1, port: {number: 80}}}]
---
apiVersion: networking.istio.io/v1
kind: VirtualService
metadata: {name: longer-wildcard, namespace: c, creationTimestamp: "2024-03-01T09:00:00Z"}
spec:
  hosts: ["*.wild.example.com", "*.nothing.org"]
  http:
  - route: [{destination: {host: c1}}]
---
apiVersion: networking.istio.io/v1
kind: VirtualService
metadata: {name: for-clients, namespace: c, creationTimestamp: "2024-03-01T08:00:00Z"}
spec:
  hosts: ["*.b.svc.cluster.local"]
  http:
  - match: [{sourceLabels: {app: client}}]
    route: [{destination: {host: c1, port: {number: 80}}}]
---
apiVersion: networking.istio.io/v1
kind: VirtualService
metadata: {name: exact, namespace: b, creationTimestamp: "2024-03-01T08:00:00Z"}
spec:
  hosts: [api.example.com, other.example.com]
  http:
  - route: [{destination: {host: api.example.com, port: {number: 443}}}]
---
apiVersion: networking.istio.io/v1
kind: VirtualService
metadata: {name: younger, namespace: a, creationTimestamp: "2024-03-01T09:00:00Z"}
spec:
  hosts: [api.example.com, third.example.com]
  http:
  - route: [{destination: {host: web}}]
---
apiVersion: networking.istio.io/v1
kind: VirtualService
metadata: {name: root, namespace: c, creationTimestamp: "2024-03-01T08:00:00Z"}
spec:
  hosts: [c1]
  http:
  - match: [{uri: {prefix: /dele}}]
    delegate: {name: leaf}
    timeout: 9s
  - match: [{uri: {prefix: /lost}}]
    delegate: {name: missing}
---
apiVersion: networking.istio.io/v1
kind: VirtualService
metadata: {name: leaf, namespace: c, creationTimestamp: "2024-03-01T08:00:00Z"}
spec:
  http:
  - name: d1
    match: [{uri: {prefix: /dele/a}}]
    route: [{destination: {host: c1}}]
  - match: [{uri: {prefix: /no}}]
    route: [{destination: {host: c1}}]
  - route: [{destination: {host: web.a.svc.cluster.local}}]
