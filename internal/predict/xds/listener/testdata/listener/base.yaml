# Two namespaces with a service and its pod each.
apiVersion: v1
kind: Namespace
metadata:
  name: istio-system
  creationTimestamp: '2024-03-01T08:00:00Z'
  labels: {kubernetes.io/metadata.name: istio-system, istio-injection: enabled}
---
apiVersion: v1
kind: Namespace
metadata:
  name: shop
  creationTimestamp: '2024-03-01T08:00:00Z'
  labels: {kubernetes.io/metadata.name: shop, istio-injection: enabled}
---
apiVersion: v1
kind: Namespace
metadata:
  name: pay
  creationTimestamp: '2024-03-01T08:00:00Z'
  labels: {kubernetes.io/metadata.name: pay, istio-injection: enabled}
---
apiVersion: v1
kind: Service
metadata:
  name: web
  namespace: shop
  creationTimestamp: '2024-03-01T08:01:00Z'
spec:
  type: ClusterIP
  clusterIP: '10.96.0.10'
  clusterIPs: ['10.96.0.10']
  ports:
  - {name: http, port: 80, targetPort: 8080}
  - {name: grpc, port: 9090, targetPort: 9090}
  - {name: tcp-x, port: 7000, targetPort: 7000}
  - {name: any, port: 6000, targetPort: 6000}
  selector: {app: web}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata:
  name: web-x4
  namespace: shop
  creationTimestamp: '2024-03-01T08:00:00Z'
  labels: {kubernetes.io/service-name: web}
addressType: IPv4
ports:
- {protocol: TCP, name: 'http', port: 8080}
- {protocol: TCP, name: 'grpc', port: 9090}
- {protocol: TCP, name: 'tcp-x', port: 7000}
- {protocol: TCP, name: 'any', port: 6000}
endpoints:
- addresses: ['10.8.0.1']
  conditions: {ready: true, serving: true, terminating: false}
  targetRef: {kind: Pod, name: web-0, namespace: shop}
---
apiVersion: v1
kind: Pod
metadata:
  name: web-0
  namespace: shop
  creationTimestamp: '2024-03-01T08:00:00Z'
  labels: {app: web, service.istio.io/canonical-name: web, service.istio.io/canonical-revision: v1, security.istio.io/tlsMode: istio}
spec:
  serviceAccountName: default
  containers:
  - name: app
    image: app:1
    ports:
    - {containerPort: 8080, name: p8080, protocol: TCP}
    - {containerPort: 9090, name: p9090, protocol: TCP}
  - name: istio-proxy
    image: docker.io/istio/proxyv2:1.31.0
    args: [proxy, sidecar, --domain, $(POD_NAMESPACE).svc.cluster.local]
    env:
    - {name: ISTIO_META_CLUSTER_ID, value: Kubernetes}
    - {name: ISTIO_META_MESH_ID, value: cluster.local}
    - {name: ISTIO_META_WORKLOAD_NAME, value: web}
status:
  phase: Running
  podIP: 10.8.0.1
  podIPs: [{ip: "10.8.0.1"}]
  conditions: [{type: Ready, status: 'True'}]
---
apiVersion: v1
kind: Service
metadata:
  name: ledger
  namespace: pay
  creationTimestamp: '2024-03-01T08:02:00Z'
spec:
  type: ClusterIP
  clusterIP: '10.96.0.20'
  clusterIPs: ['10.96.0.20']
  ports:
  - {name: https, port: 443, targetPort: 8443}
  - {name: mongo, port: 27017, targetPort: 27017}
  - {name: http-web, port: 80, targetPort: 8080}
  selector: {app: ledger}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata:
  name: ledger-x4
  namespace: pay
  creationTimestamp: '2024-03-01T08:00:00Z'
  labels: {kubernetes.io/service-name: ledger}
addressType: IPv4
ports:
- {protocol: TCP, name: 'https', port: 8443}
- {protocol: TCP, name: 'mongo', port: 27017}
- {protocol: TCP, name: 'http-web', port: 8080}
endpoints:
- addresses: ['10.8.0.2']
  conditions: {ready: true, serving: true, terminating: false}
  targetRef: {kind: Pod, name: ledger-0, namespace: pay}
---
apiVersion: v1
kind: Pod
metadata:
  name: ledger-0
  namespace: pay
  creationTimestamp: '2024-03-01T08:00:00Z'
  labels: {app: ledger, security.istio.io/tlsMode: istio}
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
    - {name: ISTIO_META_WORKLOAD_NAME, value: ledger}
status:
  phase: Running
  podIP: 10.8.0.2
  podIPs: [{ip: "10.8.0.2"}]
  conditions: [{type: Ready, status: 'True'}]
