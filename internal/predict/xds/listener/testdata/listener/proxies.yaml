# Proxies with other addresses, metadata and proxy config.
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
    pathNormalization: {normalization: DECODE_AND_MERGE_SLASHES}
    protocolDetectionTimeout: 5s
    meshMTLS: {}
    disableEnvoyListenerLog: true
    enableEnvoyAccessLogService: true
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
apiVersion: v1
kind: Service
metadata:
  name: dual
  namespace: shop
  creationTimestamp: '2024-03-01T08:03:00Z'
spec:
  type: ClusterIP
  clusterIP: '10.96.2.1'
  clusterIPs: ['10.96.2.1', 'fd00::21']
  ports:
  - {name: tcp, port: 1234, targetPort: 1234}
  - {name: any, port: 1235, targetPort: 1235}
  selector: {app: dual}
---
apiVersion: v1
kind: Service
metadata:
  name: six
  namespace: shop
  creationTimestamp: '2024-03-01T08:04:00Z'
spec:
  type: ClusterIP
  clusterIP: 'fd00::22'
  clusterIPs: ['fd00::22']
  ports:
  - {name: tcp, port: 1234, targetPort: 1234}
  - {name: any, port: 1235, targetPort: 1235}
  - {name: http, port: 1236, targetPort: 1236}
  selector: {app: six}
---
apiVersion: v1
kind: Service
metadata:
  name: hl6
  namespace: shop
  creationTimestamp: '2024-03-01T08:04:00Z'
spec:
  type: ClusterIP
  clusterIP: 'None'
  clusterIPs: ['None']
  ports:
  - {name: tcp, port: 1237, targetPort: 1237}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata:
  name: hl6-x6
  namespace: shop
  creationTimestamp: '2024-03-01T08:00:00Z'
  labels: {kubernetes.io/service-name: hl6}
addressType: IPv6
ports:
- {protocol: TCP, name: 'tcp', port: 1237}
endpoints:
- addresses: ['fd00::31']
  conditions: {ready: true, serving: true, terminating: false}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata:
  name: hl6-x4
  namespace: shop
  creationTimestamp: '2024-03-01T08:00:00Z'
  labels: {kubernetes.io/service-name: hl6}
addressType: IPv4
ports:
- {protocol: TCP, name: 'tcp', port: 1237}
endpoints:
- addresses: ['10.8.3.1']
  conditions: {ready: true, serving: true, terminating: false}
---
apiVersion: networking.istio.io/v1
kind: ServiceEntry
metadata:
  name: none
  namespace: pay
  creationTimestamp: '2024-03-01T08:05:00Z'
spec:
  hosts: [none.example]
  ports: [{number: 443, name: tls, protocol: TLS},{number: 1300, name: tcp, protocol: TCP}]
  resolution: NONE
---
apiVersion: networking.istio.io/v1
kind: ServiceEntry
metadata:
  name: cidr6
  namespace: pay
  creationTimestamp: '2024-03-01T08:05:00Z'
spec:
  hosts: [c6.example]
  addresses: ["fd00:1::/64"]
  ports: [{number: 1301, name: tcp, protocol: TCP}]
  resolution: NONE
---
apiVersion: v1
kind: Pod
metadata:
  name: six-0
  namespace: shop
  creationTimestamp: '2024-03-01T08:00:00Z'
  labels: {app: six, security.istio.io/tlsMode: istio}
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
    - {name: ISTIO_META_WORKLOAD_NAME, value: six}
status:
  phase: Running
  podIP: fd00::1
  podIPs: [{ip: "fd00::1"}]
  conditions: [{type: Ready, status: 'True'}]
---
apiVersion: v1
kind: Pod
metadata:
  name: dual-0
  namespace: shop
  creationTimestamp: '2024-03-01T08:00:00Z'
  labels: {app: dual, security.istio.io/tlsMode: istio}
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
    - {name: ISTIO_META_WORKLOAD_NAME, value: dual}
status:
  phase: Running
  podIP: 10.8.4.1
  podIPs: [{ip: "10.8.4.1"}, {ip: "fd00::2"}]
  conditions: [{type: Ready, status: 'True'}]
---
apiVersion: v1
kind: Pod
metadata:
  name: tproxy-0
  namespace: shop
  creationTimestamp: '2024-03-01T08:00:00Z'
  labels: {app: tproxy, security.istio.io/tlsMode: istio}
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
    - {name: ISTIO_META_WORKLOAD_NAME, value: tproxy}
    - {name: ISTIO_META_INTERCEPTION_MODE, value: 'TPROXY'}
    - {name: ISTIO_META_IDLE_TIMEOUT, value: '30s'}
    - {name: ISTIO_META_HTTP10, value: '1'}
    - {name: ISTIO_META_HTTP_PROXY_PORT, value: '3128'}
    - {name: ISTIO_META_OUTBOUND_LISTENER_EXACT_BALANCE, value: 'true'}
    - {name: ISTIO_META_INBOUND_LISTENER_EXACT_BALANCE, value: 'true'}
status:
  phase: Running
  podIP: 10.8.4.2
  podIPs: [{ip: "10.8.4.2"}]
  conditions: [{type: Ready, status: 'True'}]
---
apiVersion: v1
kind: Service
metadata:
  name: tproxy
  namespace: shop
  creationTimestamp: '2024-03-01T08:06:00Z'
spec:
  type: ClusterIP
  clusterIP: '10.96.2.9'
  clusterIPs: ['10.96.2.9']
  ports:
  - {name: http, port: 80, targetPort: 8080}
  selector: {app: tproxy}
---
apiVersion: v1
kind: Pod
metadata:
  name: head-0
  namespace: shop
  creationTimestamp: '2024-03-01T08:00:00Z'
  labels: {app: head, security.istio.io/tlsMode: istio}
  annotations:
    proxy.istio.io/config: |
      proxyHeaders:
        forwardedClientCert: SANITIZE
        setCurrentClientCertDetails: {subject: false, cert: true, chain: true, dns: false, uri: true}
        requestId: {disabled: true}
        server: {value: mine}
        attemptCount: {disabled: true}
        envoyDebugHeaders: {disabled: true}
        metadataExchangeHeaders: {mode: IN_MESH}
        preserveHttp1HeaderCase: true
        xForwardedHost: {enabled: true}
        xForwardedPort: {enabled: true}
      connectionSettings:
        profile: EDGE
        httpIdleTimeout: 20s
        httpMaxConcurrentStreams: 7
        httpMergeSlashes: false
        httpHeadersWithUnderscoresAction: HEADERS_WITH_UNDERSCORES_DROP_HEADER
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
    - {name: ISTIO_META_WORKLOAD_NAME, value: head}
status:
  phase: Running
  podIP: 10.8.4.3
  podIPs: [{ip: "10.8.4.3"}]
  conditions: [{type: Ready, status: 'True'}]
---
apiVersion: v1
kind: Service
metadata:
  name: head
  namespace: shop
  creationTimestamp: '2024-03-01T08:06:00Z'
spec:
  type: ClusterIP
  clusterIP: '10.96.2.10'
  clusterIPs: ['10.96.2.10']
  ports:
  - {name: http2, port: 80, targetPort: 8080}
  selector: {app: head}
