# Proxies of two address families where istiod knows both.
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
        - {name: ISTIO_DUAL_STACK, value: 'true'}
        - {name: PILOT_HTTP10, value: 'true'}
        - {name: PILOT_SIDECAR_USE_REMOTE_ADDRESS, value: 'true'}
        - {name: ENABLE_100_CONTINUE_HEADERS, value: 'false'}
        - {name: PILOT_ENABLE_MONGO_FILTER, value: 'false'}
        - {name: PILOT_ENABLE_MYSQL_FILTER, value: 'true'}
        - {name: PILOT_ENABLE_REDIS_FILTER, value: 'true'}
        - {name: PILOT_ENABLE_PERSISTENT_SESSION_FILTER, value: 'true'}
        - {name: PILOT_TRACE_SAMPLING, value: '50'}
        - {name: MAX_CONNECTIONS_PER_SOCKET_EVENT_LOOP, value: '0'}
        - {name: PILOT_GATEWAY_TRANSPORT_SOCKET_CONNECT_TIMEOUT, value: '0s'}
        - {name: PILOT_ENABLE_ALPN_FILTER, value: 'false'}
        - {name: PILOT_DISABLE_MX_ALPN, value: 'true'}
        - {name: ISTIO_ENABLE_IPV4_OUTBOUND_LISTENER_FOR_IPV6_CLUSTERS, value: 'true'}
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
kind: Service
metadata:
  name: mixed
  namespace: shop
  creationTimestamp: '2024-03-01T08:06:00Z'
spec:
  type: ClusterIP
  clusterIP: '10.96.1.3'
  clusterIPs: ['10.96.1.3']
  ports:
  - {name: mysql, port: 3306, targetPort: 3306}
  - {name: redis, port: 6379, targetPort: 6379}
  - {name: mongo, port: 6380, targetPort: 6380}
  selector: {app: dual}
