# What the gateway cases share: a router behind a Service that maps 80 to 8080
# and 443 to 8443, and backends in two namespaces.
apiVersion: v1
kind: Namespace
metadata: {name: istio-system, creationTimestamp: "2024-03-01T08:00:00Z"}
---
apiVersion: v1
kind: Namespace
metadata: {name: edge, creationTimestamp: "2024-03-01T08:00:00Z"}
---
apiVersion: v1
kind: Namespace
metadata: {name: auth, creationTimestamp: "2024-03-01T08:00:00Z"}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: istio, namespace: istio-system, creationTimestamp: "2024-03-01T08:00:00Z"}
data:
  mesh: |
    rootNamespace: istio-system
    trustDomain: cluster.local
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: istiod
  namespace: istio-system
  labels: {app: istiod, istio.io/rev: default}
  creationTimestamp: "2024-03-01T08:00:00Z"
spec:
  selector: {matchLabels: {app: istiod}}
  template:
    metadata: {labels: {app: istiod, istio.io/rev: default}}
    spec:
      containers:
      - name: discovery
        image: docker.io/istio/pilot:1.31.0
        args: [discovery]
        env:
        - {name: REVISION, value: default}
---
apiVersion: v1
kind: Service
metadata: {name: edge-gw, namespace: edge, creationTimestamp: "2024-03-01T08:00:00Z"}
spec:
  type: LoadBalancer
  clusterIP: 10.80.35.10
  clusterIPs: [10.80.35.10]
  selector: {istio: edge-gw}
  ports:
  - {name: http2, port: 80, protocol: TCP, targetPort: 8080}
  - {name: https, port: 443, protocol: TCP, targetPort: 8443}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata:
  name: edge-gw-x1
  namespace: edge
  labels: {kubernetes.io/service-name: edge-gw}
  creationTimestamp: "2024-03-01T08:00:00Z"
addressType: IPv4
ports:
- {name: http2, port: 8080, protocol: TCP}
- {name: https, port: 8443, protocol: TCP}
endpoints:
- addresses: [10.8.35.5]
  conditions: {ready: true, serving: true, terminating: false}
  targetRef: {kind: Pod, name: edge-gw-0, namespace: edge}
---
apiVersion: v1
kind: Pod
metadata:
  name: edge-gw-0
  namespace: edge
  labels: {istio: edge-gw}
  creationTimestamp: "2024-03-01T08:00:00Z"
spec:
  serviceAccountName: default
  containers:
  - name: istio-proxy
    image: docker.io/istio/proxyv2:1.31.0
    args: [proxy, router, --domain, $(POD_NAMESPACE).svc.cluster.local]
    env:
    - {name: POD_NAME, value: edge-gw-0}
    - {name: POD_NAMESPACE, value: edge}
    - {name: INSTANCE_IP, value: 10.8.35.5}
status:
  phase: Running
  podIP: 10.8.35.5
  podIPs: [{ip: 10.8.35.5}]
  conditions: [{type: Ready, status: "True"}]
---
apiVersion: v1
kind: Service
metadata: {name: web, namespace: edge, creationTimestamp: "2024-03-01T08:00:00Z"}
spec:
  clusterIP: 10.80.35.4
  clusterIPs: [10.80.35.4]
  selector: {app: web}
  ports:
  - {name: http, port: 80, protocol: TCP, targetPort: 80}
---
apiVersion: v1
kind: Service
metadata: {name: bin, namespace: auth, creationTimestamp: "2024-03-01T08:00:00Z"}
spec:
  clusterIP: 10.80.35.2
  clusterIPs: [10.80.35.2]
  selector: {app: bin}
  ports:
  - {name: http, port: 8000, protocol: TCP, targetPort: 8000}
---
apiVersion: v1
kind: Service
metadata: {name: db, namespace: auth, creationTimestamp: "2024-03-01T08:00:00Z"}
spec:
  clusterIP: 10.80.35.3
  clusterIPs: [10.80.35.3]
  selector: {app: db}
  ports:
  - {name: tcp, port: 9000, protocol: TCP, targetPort: 9000}
  - {name: http-admin, port: 9001, protocol: TCP, targetPort: 9001}
---
apiVersion: networking.istio.io/v1
kind: DestinationRule
metadata: {name: db, namespace: auth, creationTimestamp: "2024-03-01T08:00:00Z"}
spec:
  host: db.auth.svc.cluster.local
  trafficPolicy:
    connectionPool: {tcp: {idleTimeout: 30s}}
    loadBalancer: {consistentHash: {useSourceIp: true}}
  subsets:
  - {name: v1, labels: {version: v1}}
  - {name: v2, labels: {version: v2}}
