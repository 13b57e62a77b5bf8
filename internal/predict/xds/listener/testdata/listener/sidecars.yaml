# Egress and ingress listeners, binds, capture and interception modes.
apiVersion: v1
kind: ConfigMap
metadata:
  name: istio
  namespace: istio-system
  creationTimestamp: '2024-03-01T08:00:00Z'
data:
  mesh: |
    rootNamespace: istio-system
    trustDomain: cluster.local
    defaultProviders:
      metrics: [prometheus]
    proxyHttpPort: 15080
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: istiod
  namespace: istio-system
  creationTimestamp: '2024-03-01T08:00:00Z'
  labels: {app: istiod, istio.io/rev: default}
spec:
  replicas: 1
  selector: {matchLabels: {app: istiod}}
  template:
    metadata:
      labels: {app: istiod, istio.io/rev: default}
    spec:
      containers:
      - name: discovery
        image: docker.io/istio/pilot:1.31.0
        args: [discovery]
        env:
        - {name: REVISION, value: default}
        - {name: ENABLE_TLS_ON_SIDECAR_INGRESS, value: 'true'}
---
apiVersion: v1
kind: Pod
metadata:
  name: none-0
  namespace: shop
  creationTimestamp: '2024-03-01T08:00:00Z'
  labels: {app: none, security.istio.io/tlsMode: istio}
spec:
  serviceAccountName: default
  containers:
  - name: app
    image: app:1
  - name: istio-proxy
    image: docker.io/istio/proxyv2:1.31.0
    args: [proxy, sidecar, --domain, $(POD_NAMESPACE).svc.cluster.local]
    env:
    - {name: ISTIO_META_CLUSTER_ID, value: Kubernetes}
    - {name: ISTIO_META_MESH_ID, value: cluster.local}
    - {name: ISTIO_META_WORKLOAD_NAME, value: none}
    - {name: ISTIO_META_INTERCEPTION_MODE, value: 'NONE'}
status:
  phase: Running
  podIP: 10.8.0.5
  podIPs: [{ip: "10.8.0.5"}]
  conditions: [{type: Ready, status: 'True'}]
---
apiVersion: v1
kind: Pod
metadata:
  name: none2-0
  namespace: shop
  creationTimestamp: '2024-03-01T08:00:00Z'
  labels: {app: none2, security.istio.io/tlsMode: istio}
spec:
  serviceAccountName: default
  containers:
  - name: app
    image: app:1
  - name: istio-proxy
    image: docker.io/istio/proxyv2:1.31.0
    args: [proxy, sidecar, --domain, $(POD_NAMESPACE).svc.cluster.local]
    env:
    - {name: ISTIO_META_CLUSTER_ID, value: Kubernetes}
    - {name: ISTIO_META_MESH_ID, value: cluster.local}
    - {name: ISTIO_META_WORKLOAD_NAME, value: none2}
    - {name: ISTIO_META_INTERCEPTION_MODE, value: 'NONE'}
    - {name: ISTIO_META_UNPRIVILEGED_POD, value: 'true'}
status:
  phase: Running
  podIP: 10.8.0.6
  podIPs: [{ip: "10.8.0.6"}]
  conditions: [{type: Ready, status: 'True'}]
---
apiVersion: v1
kind: Pod
metadata:
  name: ing-0
  namespace: shop
  creationTimestamp: '2024-03-01T08:00:00Z'
  labels: {app: ing, security.istio.io/tlsMode: istio}
spec:
  serviceAccountName: default
  containers:
  - name: app
    image: app:1
  - name: istio-proxy
    image: docker.io/istio/proxyv2:1.31.0
    args: [proxy, sidecar, --domain, $(POD_NAMESPACE).svc.cluster.local]
    env:
    - {name: ISTIO_META_CLUSTER_ID, value: Kubernetes}
    - {name: ISTIO_META_MESH_ID, value: cluster.local}
    - {name: ISTIO_META_WORKLOAD_NAME, value: ing}
status:
  phase: Running
  podIP: 10.8.0.7
  podIPs: [{ip: "10.8.0.7"}]
  conditions: [{type: Ready, status: 'True'}]
---
apiVersion: networking.istio.io/v1
kind: Sidecar
metadata:
  name: none
  namespace: shop
  creationTimestamp: '2024-03-01T08:03:00Z'
spec:
  workloadSelector: {labels: {app: none}}
  ingress:
  - port: {number: 8080, name: http, protocol: HTTP}
    defaultEndpoint: 127.0.0.1:8081
  - port: {number: 7000, name: tcp, protocol: TCP}
    bind: 0.0.0.0
    defaultEndpoint: 127.0.0.1:7001
  egress:
  - port: {number: 9090, name: grpc, protocol: GRPC}
    hosts: ["*/*"]
  - port: {number: 0, protocol: HTTP, name: uds}
    bind: unix:///var/run/sock
    hosts: ["./*"]
  - hosts: ["*/*"]
---
apiVersion: networking.istio.io/v1
kind: Sidecar
metadata:
  name: ing
  namespace: shop
  creationTimestamp: '2024-03-01T08:03:00Z'
spec:
  workloadSelector: {labels: {app: ing}}
  outboundTrafficPolicy:
    mode: ALLOW_ANY
    egressProxy: {host: ledger.pay.svc.cluster.local, port: {number: 443}, subset: v1}
  ingress:
  - port: {number: 8080, name: http, protocol: HTTP2}
  - port: {number: 7000, name: tcp, protocol: TCP}
    captureMode: NONE
    bind: 127.0.0.1
  - port: {number: 7001, name: x, protocol: GRPC}
    captureMode: NONE
  - port: {number: 15090, name: yy, protocol: HTTP}
  - port: {number: 8443, name: https, protocol: HTTPS}
    tls: {mode: MUTUAL, privateKey: /k, serverCertificate: /c, caCertificates: /ca}
  egress:
  - port: {number: 80, name: http, protocol: HTTP}
    bind: 127.0.0.2
    captureMode: NONE
    hosts: ["shop/*"]
  - port: {number: 9999, name: tcp, protocol: TCP}
    hosts: ["shop/*"]
  - port: {number: 443, name: https, protocol: HTTPS}
    hosts: ["pay/*"]
  - port: {number: 3128, name: proxy, protocol: HTTP_PROXY}
    bind: 127.0.0.1
    hosts: ["*/*"]
  - port: {number: 15001, name: z, protocol: HTTP}
    hosts: ["*/*"]
  - hosts: ["pay/*"]
---
apiVersion: security.istio.io/v1
kind: PeerAuthentication
metadata:
  name: ing
  namespace: shop
  creationTimestamp: '2024-03-01T08:01:00Z'
spec:
  selector: {matchLabels: {app: ing}}
  mtls: {mode: STRICT}
  portLevelMtls:
    8443: {mode: DISABLE}
    9999: {mode: PERMISSIVE}
    7001: {mode: UNSET}
---
apiVersion: networking.istio.io/v1
kind: Sidecar
metadata:
  name: default
  namespace: pay
  creationTimestamp: '2024-03-01T08:03:00Z'
spec:
  outboundTrafficPolicy: {mode: REGISTRY_ONLY}
  egress:
  - bind: 127.0.0.9
    hosts: ["./*"]
