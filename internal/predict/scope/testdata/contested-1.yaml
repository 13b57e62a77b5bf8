apiVersion: v1
kind: Namespace
metadata:
  creationTimestamp: '2026-01-01T00:04:00Z'
  labels: {kubernetes.io/metadata.name: a}
  name: a
---
apiVersion: v1
kind: Namespace
metadata:
  creationTimestamp: '2026-01-01T00:00:00Z'
  labels: {kubernetes.io/metadata.name: b}
  name: b
---
apiVersion: v1
kind: Namespace
metadata:
  creationTimestamp: '2026-01-01T00:07:00Z'
  labels: {kubernetes.io/metadata.name: c}
  name: c
---
apiVersion: v1
kind: Namespace
metadata:
  creationTimestamp: '2026-01-01T00:05:00Z'
  labels: {kubernetes.io/metadata.name: istio-system}
  name: istio-system
---
apiVersion: v1
kind: Service
metadata:
  annotations: {networking.istio.io/exportTo: 'a,c'}
  creationTimestamp: '2026-01-01T00:07:00Z'
  name: s1
  namespace: a
spec:
  clusterIP: 10.96.1.1
  clusterIPs: [10.96.1.1]
  ports:
  - {name: http, port: 80}
  selector: {app: s1}
---
apiVersion: v1
kind: Service
metadata: {creationTimestamp: '2026-01-01T00:07:00Z', name: s2, namespace: a}
spec:
  clusterIP: 10.96.1.2
  clusterIPs: [10.96.1.2]
  ports:
  - {name: http, port: 80}
  - {name: http-alt, port: 81}
  selector: {app: s2}
---
apiVersion: v1
kind: Service
metadata:
  annotations: {networking.istio.io/exportTo: .}
  creationTimestamp: '2026-01-01T00:04:00Z'
  name: s1
  namespace: b
spec:
  clusterIP: 10.96.1.3
  clusterIPs: [10.96.1.3]
  ports:
  - {name: tcp, port: 80}
  - {name: http-alt, port: 81}
  selector: {app: s1}
---
apiVersion: v1
kind: Service
metadata:
  annotations: {networking.istio.io/exportTo: '*'}
  creationTimestamp: '2026-01-01T00:06:00Z'
  name: s2
  namespace: b
spec:
  clusterIP: 10.96.1.4
  clusterIPs: [10.96.1.4]
  ports:
  - {name: http, port: 80}
  selector: {app: s2}
---
apiVersion: v1
kind: Service
metadata: {creationTimestamp: '2026-01-01T00:05:00Z', name: s1, namespace: c}
spec:
  clusterIP: 10.96.1.5
  clusterIPs: [10.96.1.5]
  ports:
  - {name: web, port: 80}
  - {name: http-alt, port: 81}
  selector: {app: s1}
---
apiVersion: v1
kind: Service
metadata: {creationTimestamp: '2026-01-01T00:02:00Z', name: s2, namespace: c}
spec:
  clusterIP: 10.96.1.6
  clusterIPs: [10.96.1.6]
  ports:
  - {name: http, port: 80}
  - {name: http-alt, port: 81}
  selector: {app: s2}
---
apiVersion: networking.istio.io/v1
kind: ServiceEntry
metadata:
  creationTimestamp: '2026-01-01T00:02:00Z'
  labels: {l: '1'}
  name: se0
  namespace: b
spec:
  endpoints:
  - {address: 192.0.2.1}
  exportTo: [b]
  hosts: [x.example]
  location: MESH_INTERNAL
  ports:
  - {name: p81, number: 81, protocol: TCP}
  - {name: p82, number: 82, protocol: HTTP}
  resolution: STATIC
---
apiVersion: networking.istio.io/v1
kind: ServiceEntry
metadata:
  creationTimestamp: '2026-01-01T00:03:00Z'
  labels: {l: '2'}
  name: se1
  namespace: b
spec:
  addresses: [240.0.0.2]
  endpoints:
  - {address: 192.0.2.2}
  exportTo: [a]
  hosts: [y.org]
  location: MESH_INTERNAL
  ports:
  - {name: p80, number: 80, protocol: TCP}
  resolution: STATIC
---
apiVersion: networking.istio.io/v1
kind: ServiceEntry
metadata:
  creationTimestamp: '2026-01-01T00:02:00Z'
  labels: {l: '1'}
  name: se2
  namespace: istio-system
spec:
  hosts: [d.x.example]
  location: MESH_INTERNAL
  ports:
  - {name: p81, number: 81, protocol: HTTP}
  - {name: p80, number: 80, protocol: TCP}
  resolution: NONE
---
apiVersion: networking.istio.io/v1
kind: ServiceEntry
metadata:
  creationTimestamp: '2026-01-01T00:00:00Z'
  labels: {l: '2'}
  name: se3
  namespace: istio-system
spec:
  addresses: [240.0.0.4, 240.0.1.4]
  exportTo: [.]
  hosts: [x.example]
  location: MESH_INTERNAL
  ports:
  - {name: p81, number: 81, protocol: HTTP}
  resolution: NONE
---
apiVersion: networking.istio.io/v1
kind: ServiceEntry
metadata:
  creationTimestamp: '2026-01-01T00:03:00Z'
  labels: {l: '1'}
  name: se4
  namespace: b
spec:
  addresses: [240.0.0.5]
  endpoints:
  - {address: 192.0.2.5}
  hosts: [d.x.example]
  location: MESH_EXTERNAL
  ports:
  - {name: p80, number: 80, protocol: TCP}
  resolution: STATIC
---
apiVersion: networking.istio.io/v1
kind: ServiceEntry
metadata:
  creationTimestamp: '2026-01-01T00:03:00Z'
  labels: {l: '1'}
  name: se5
  namespace: a
spec:
  endpoints:
  - {address: 192.0.2.6}
  hosts: ['*.x.example']
  location: MESH_INTERNAL
  ports:
  - {name: p80, number: 80, protocol: HTTP}
  resolution: STATIC
---
apiVersion: networking.istio.io/v1
kind: ServiceEntry
metadata:
  creationTimestamp: '2026-01-01T00:00:00Z'
  labels: {l: '2'}
  name: se6
  namespace: a
spec:
  endpoints:
  - {address: 192.0.2.7}
  exportTo: ['*']
  hosts: [s2.b.svc.cluster.local]
  location: MESH_EXTERNAL
  ports:
  - {name: p81, number: 81, protocol: HTTP}
  resolution: STATIC
---
apiVersion: networking.istio.io/v1
kind: ServiceEntry
metadata:
  creationTimestamp: '2026-01-01T00:07:00Z'
  labels: {l: '2'}
  name: se7
  namespace: istio-system
spec:
  hosts: ['*.x.example']
  location: MESH_INTERNAL
  ports:
  - {name: p81, number: 81, protocol: HTTP}
  - {name: p82, number: 82, protocol: HTTP}
  resolution: NONE
---
apiVersion: networking.istio.io/v1
kind: Sidecar
metadata: {creationTimestamp: '2026-01-01T00:07:00Z', name: sc0, namespace: a}
spec:
  outboundTrafficPolicy: {mode: REGISTRY_ONLY}
---
apiVersion: networking.istio.io/v1
kind: Sidecar
metadata: {creationTimestamp: '2026-01-01T00:01:00Z', name: sc1, namespace: istio-system}
spec:
  egress:
  - hosts: [c/x.example]
    port: {name: h, number: 81, protocol: HTTP_PROXY}
  - hosts: [c/s2.b.svc.cluster.local]
  workloadSelector:
    labels: {app: s2}
---
apiVersion: networking.istio.io/v1
kind: VirtualService
metadata: {creationTimestamp: '2026-01-01T00:07:00Z', name: vs0, namespace: c}
spec:
  exportTo: [a, .]
  gateways: [b/gw2, mesh]
  hosts: ['*.x.example']
  http:
  - match:
    - {sourceNamespace: b}
    mirrors:
    - destination: {host: s1}
    route:
    - destination:
        host: s1.a.svc.cluster.local
        port: {number: 82}
  - route:
    - destination:
        host: s1.c.svc.cluster.local
        port: {number: 80}
---
apiVersion: networking.istio.io/v1
kind: VirtualService
metadata: {creationTimestamp: '2026-01-01T00:01:00Z', name: vs1, namespace: istio-system}
spec:
  hosts: [y.org]
  http:
  - match:
    - {sourceNamespace: b}
    - sourceNamespace: c
      uri: {prefix: /x}
    route:
    - destination:
        host: s1.a.svc.cluster.local
        port: {number: 81}
  - route:
    - destination: {host: d.x.example}
---
apiVersion: networking.istio.io/v1
kind: VirtualService
metadata: {creationTimestamp: '2026-01-01T00:04:00Z', name: vs2, namespace: istio-system}
spec:
  exportTo: [b]
  hosts: [unknown.example]
  http:
  - route:
    - destination:
        host: d.x.example
        port: {number: 81}
  - route:
    - destination: {host: d.x.example}
---
apiVersion: networking.istio.io/v1
kind: DestinationRule
metadata: {creationTimestamp: '2026-01-01T00:07:00Z', name: dr0, namespace: a}
spec:
  host: '*.a.svc.cluster.local'
  subsets:
  - labels: {v: q}
    name: q
  - labels: {v: p}
    name: p
  trafficPolicy:
    loadBalancer: {simple: ROUND_ROBIN}
---
apiVersion: networking.istio.io/v1
kind: DestinationRule
metadata: {creationTimestamp: '2026-01-01T00:01:00Z', name: dr1, namespace: c}
spec:
  host: s2.c.svc.cluster.local
  subsets:
  - labels: {v: q}
    name: q
  - labels: {v: r}
    name: r
  trafficPolicy:
    loadBalancer: {simple: RANDOM}
  workloadSelector:
    matchLabels: {app: s1}
---
apiVersion: networking.istio.io/v1
kind: DestinationRule
metadata: {creationTimestamp: '2026-01-01T00:05:00Z', name: dr2, namespace: c}
spec:
  exportTo: [.]
  host: '*'
  trafficPolicy:
    loadBalancer: {simple: RANDOM}
---
apiVersion: networking.istio.io/v1
kind: DestinationRule
metadata: {creationTimestamp: '2026-01-01T00:02:00Z', name: dr3, namespace: b}
spec:
  host: '*.local'
  subsets:
  - labels: {v: p}
    name: p
  workloadSelector:
    matchLabels: {app: s1}
---
apiVersion: networking.istio.io/v1
kind: DestinationRule
metadata: {creationTimestamp: '2026-01-01T00:06:00Z', name: dr4, namespace: istio-system}
spec:
  host: s1.b.svc.cluster.local
  trafficPolicy:
    loadBalancer: {simple: RANDOM}
---
apiVersion: networking.istio.io/v1
kind: DestinationRule
metadata: {creationTimestamp: '2026-01-01T00:03:00Z', name: dr5, namespace: c}
spec:
  host: s1.c.svc.cluster.local
  subsets:
  - labels: {v: r}
    name: r
  - labels: {v: q}
    name: q
---
apiVersion: networking.istio.io/v1
kind: DestinationRule
metadata: {creationTimestamp: '2026-01-01T00:04:00Z', name: dr6, namespace: c}
spec:
  host: '*.svc.cluster.local'
  subsets:
  - labels: {v: p}
    name: p
  workloadSelector:
    matchLabels: {app: s2}
---
apiVersion: networking.istio.io/v1
kind: DestinationRule
metadata: {creationTimestamp: '2026-01-01T00:05:00Z', name: dr7, namespace: istio-system}
spec:
  exportTo: [.]
  host: y.org
  subsets:
  - labels: {v: r}
    name: r
  - labels: {v: p}
    name: p
---
apiVersion: networking.istio.io/v1
kind: DestinationRule
metadata: {creationTimestamp: '2026-01-01T00:02:00Z', name: dr8, namespace: istio-system}
spec:
  host: '*.a.svc.cluster.local'
  subsets:
  - labels: {v: p}
    name: p
  trafficPolicy:
    loadBalancer: {simple: ROUND_ROBIN}
  workloadSelector:
    matchLabels: {app: s1}
---
apiVersion: networking.istio.io/v1
kind: DestinationRule
metadata: {creationTimestamp: '2026-01-01T00:00:00Z', name: dr9, namespace: c}
spec:
  host: x.example
  subsets:
  - labels: {v: p}
    name: p
  - labels: {v: q}
    name: q
  workloadSelector:
    matchLabels: {app: s2}
---
apiVersion: networking.istio.io/v1
kind: DestinationRule
metadata: {creationTimestamp: '2026-01-01T00:07:00Z', name: dr10, namespace: a}
spec:
  host: s1.c.svc.cluster.local
  subsets:
  - labels: {v: r}
    name: r
  trafficPolicy:
    loadBalancer: {simple: RANDOM}
  workloadSelector:
    matchLabels: {app: s2}
---
apiVersion: networking.istio.io/v1
kind: Gateway
metadata: {creationTimestamp: '2026-01-01T00:07:00Z', name: gw, namespace: istio-system}
spec:
  selector: {istio: gw}
  servers:
  - hosts: ['*']
    port: {name: http, number: 80, protocol: HTTP}
---
apiVersion: networking.istio.io/v1
kind: Gateway
metadata: {creationTimestamp: '2026-01-01T00:03:00Z', name: gw2, namespace: b}
spec:
  selector: {istio: gw}
  servers:
  - hosts: ['*']
    port: {name: http, number: 80, protocol: HTTP}
---
apiVersion: v1
kind: Pod
metadata:
  creationTimestamp: '2026-01-01T00:07:00Z'
  labels: {app: s1, v: p}
  name: s1-0
  namespace: a
spec:
  containers:
  - args: [proxy, sidecar]
    env:
    - {name: POD_NAME, value: s1-0}
    - {name: POD_NAMESPACE, value: a}
    image: docker.io/istio/proxyv2:1.31.0
    name: istio-proxy
  serviceAccountName: default
status:
  phase: Running
  podIP: 10.20.9.1
  podIPs:
  - {ip: 10.20.9.1}
---
apiVersion: v1
kind: Pod
metadata:
  creationTimestamp: '2026-01-01T00:05:00Z'
  labels: {app: s2, v: p}
  name: s2-0
  namespace: a
spec:
  containers:
  - args: [proxy, sidecar]
    env:
    - {name: POD_NAME, value: s2-0}
    - {name: POD_NAMESPACE, value: a}
    image: docker.io/istio/proxyv2:1.31.0
    name: istio-proxy
  serviceAccountName: default
status:
  phase: Running
  podIP: 10.20.9.2
  podIPs:
  - {ip: 10.20.9.2}
---
apiVersion: v1
kind: Pod
metadata:
  creationTimestamp: '2026-01-01T00:01:00Z'
  labels: {app: gw, istio: gw, v: p}
  name: gw-0
  namespace: a
spec:
  containers:
  - args: [proxy, router]
    env:
    - {name: POD_NAME, value: gw-0}
    - {name: POD_NAMESPACE, value: a}
    image: docker.io/istio/proxyv2:1.31.0
    name: istio-proxy
  serviceAccountName: default
status:
  phase: Running
  podIP: 10.20.9.3
  podIPs:
  - {ip: 10.20.9.3}
---
apiVersion: v1
kind: Pod
metadata:
  creationTimestamp: '2026-01-01T00:06:00Z'
  labels: {app: s1, v: p}
  name: s1-0
  namespace: b
spec:
  containers:
  - args: [proxy, sidecar]
    env:
    - {name: POD_NAME, value: s1-0}
    - {name: POD_NAMESPACE, value: b}
    image: docker.io/istio/proxyv2:1.31.0
    name: istio-proxy
  serviceAccountName: default
status:
  phase: Running
  podIP: 10.20.9.4
  podIPs:
  - {ip: 10.20.9.4}
---
apiVersion: v1
kind: Pod
metadata:
  creationTimestamp: '2026-01-01T00:05:00Z'
  labels: {app: s2, v: p}
  name: s2-0
  namespace: b
spec:
  containers:
  - args: [proxy, sidecar]
    env:
    - {name: POD_NAME, value: s2-0}
    - {name: POD_NAMESPACE, value: b}
    image: docker.io/istio/proxyv2:1.31.0
    name: istio-proxy
  serviceAccountName: default
status:
  phase: Running
  podIP: 10.20.9.5
  podIPs:
  - {ip: 10.20.9.5}
---
apiVersion: v1
kind: Pod
metadata:
  creationTimestamp: '2026-01-01T00:02:00Z'
  labels: {app: gw, istio: gw, v: p}
  name: gw-0
  namespace: b
spec:
  containers:
  - args: [proxy, router]
    env:
    - {name: POD_NAME, value: gw-0}
    - {name: POD_NAMESPACE, value: b}
    image: docker.io/istio/proxyv2:1.31.0
    name: istio-proxy
  serviceAccountName: default
status:
  phase: Running
  podIP: 10.20.9.6
  podIPs:
  - {ip: 10.20.9.6}
---
apiVersion: v1
kind: Pod
metadata:
  creationTimestamp: '2026-01-01T00:05:00Z'
  labels: {app: s1, v: p}
  name: s1-0
  namespace: c
spec:
  containers:
  - args: [proxy, sidecar]
    env:
    - {name: POD_NAME, value: s1-0}
    - {name: POD_NAMESPACE, value: c}
    image: docker.io/istio/proxyv2:1.31.0
    name: istio-proxy
  serviceAccountName: default
status:
  phase: Running
  podIP: 10.20.9.7
  podIPs:
  - {ip: 10.20.9.7}
---
apiVersion: v1
kind: Pod
metadata:
  creationTimestamp: '2026-01-01T00:04:00Z'
  labels: {app: s2, v: p}
  name: s2-0
  namespace: c
spec:
  containers:
  - args: [proxy, sidecar]
    env:
    - {name: POD_NAME, value: s2-0}
    - {name: POD_NAMESPACE, value: c}
    image: docker.io/istio/proxyv2:1.31.0
    name: istio-proxy
  serviceAccountName: default
status:
  phase: Running
  podIP: 10.20.9.8
  podIPs:
  - {ip: 10.20.9.8}
---
apiVersion: v1
kind: Pod
metadata:
  creationTimestamp: '2026-01-01T00:00:00Z'
  labels: {app: gw, istio: gw, v: p}
  name: gw-0
  namespace: c
spec:
  containers:
  - args: [proxy, router]
    env:
    - {name: POD_NAME, value: gw-0}
    - {name: POD_NAMESPACE, value: c}
    image: docker.io/istio/proxyv2:1.31.0
    name: istio-proxy
  serviceAccountName: default
status:
  phase: Running
  podIP: 10.20.9.9
  podIPs:
  - {ip: 10.20.9.9}
---
apiVersion: v1
kind: Pod
metadata:
  creationTimestamp: '2026-01-01T00:01:00Z'
  labels: {app: s1, v: p}
  name: s1-0
  namespace: istio-system
spec:
  containers:
  - args: [proxy, sidecar]
    env:
    - {name: POD_NAME, value: s1-0}
    - {name: POD_NAMESPACE, value: istio-system}
    image: docker.io/istio/proxyv2:1.31.0
    name: istio-proxy
  serviceAccountName: default
status:
  phase: Running
  podIP: 10.20.9.10
  podIPs:
  - {ip: 10.20.9.10}
---
apiVersion: v1
kind: Pod
metadata:
  creationTimestamp: '2026-01-01T00:02:00Z'
  labels: {app: s2, v: p}
  name: s2-0
  namespace: istio-system
spec:
  containers:
  - args: [proxy, sidecar]
    env:
    - {name: POD_NAME, value: s2-0}
    - {name: POD_NAMESPACE, value: istio-system}
    image: docker.io/istio/proxyv2:1.31.0
    name: istio-proxy
  serviceAccountName: default
status:
  phase: Running
  podIP: 10.20.9.11
  podIPs:
  - {ip: 10.20.9.11}
---
apiVersion: v1
kind: Pod
metadata:
  creationTimestamp: '2026-01-01T00:07:00Z'
  labels: {app: gw, istio: gw, v: p}
  name: gw-0
  namespace: istio-system
spec:
  containers:
  - args: [proxy, router]
    env:
    - {name: POD_NAME, value: gw-0}
    - {name: POD_NAMESPACE, value: istio-system}
    image: docker.io/istio/proxyv2:1.31.0
    name: istio-proxy
  serviceAccountName: default
status:
  phase: Running
  podIP: 10.20.9.12
  podIPs:
  - {ip: 10.20.9.12}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  creationTimestamp: '2024-03-01T08:05:00Z'
  labels: {app: istiod, istio.io/rev: default}
  name: istiod
  namespace: istio-system
spec:
  replicas: 1
  selector:
    matchLabels: {app: istiod, istio.io/rev: default}
  template:
    metadata:
      labels: {app: istiod, istio.io/rev: default}
    spec:
      containers:
      - args: [discovery]
        env:
        - {name: CLUSTER_ID, value: Kubernetes}
        - {name: POD_NAMESPACE, value: istio-system}
        - {name: REVISION, value: default}
        image: docker.io/istio/pilot:1.31.0
        name: discovery
      serviceAccountName: istiod
---
apiVersion: v1
data: {mesh: 'rootNamespace: istio-system

    trustDomain: cluster.local

    '}
kind: ConfigMap
metadata:
  creationTimestamp: '2026-01-01T00:02:00Z'
  labels: {istio.io/rev: default}
  name: istio
  namespace: istio-system
