# Hosts that are looked up when they are called.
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
    outboundTrafficPolicy: {mode: ALLOW_ANY_DYNAMIC_DNS}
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
---
apiVersion: networking.istio.io/v1
kind: ServiceEntry
metadata:
  name: dyn
  namespace: pay
  creationTimestamp: '2024-03-01T08:05:00Z'
spec:
  hosts: ["*.dyn.example"]
  location: MESH_EXTERNAL
  ports: [{number: 443, name: tls, protocol: TLS},{number: 8088, name: http, protocol: HTTP}]
  resolution: DYNAMIC_DNS
---
apiVersion: v1
kind: Pod
metadata:
  name: dns-0
  namespace: shop
  creationTimestamp: '2024-03-01T08:00:00Z'
  labels: {app: dns, security.istio.io/tlsMode: istio}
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
    - {name: ISTIO_META_WORKLOAD_NAME, value: dns}
    - {name: ISTIO_META_DNS_CAPTURE, value: 'true'}
status:
  phase: Running
  podIP: 10.8.4.9
  podIPs: [{ip: "10.8.4.9"}]
  conditions: [{type: Ready, status: 'True'}]
---
apiVersion: security.istio.io/v1
kind: AuthorizationPolicy
metadata:
  name: deny
  namespace: pay
  creationTimestamp: '2024-03-01T08:01:00Z'
spec:
  action: DENY
  rules:
  - to: [{operation: {ports: ["8080"]}}]
