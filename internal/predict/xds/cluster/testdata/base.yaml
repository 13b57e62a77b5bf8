# Namespaces, nodes and a service with three pods in three zones, one of them unready. Its pods stand for injected ones.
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
  name: web
  creationTimestamp: '2024-03-01T08:00:00Z'
  labels: {kubernetes.io/metadata.name: web, istio-injection: enabled}
---
apiVersion: v1
kind: Node
metadata:
  name: n1
  creationTimestamp: '2024-03-01T08:00:00Z'
  labels: {topology.kubernetes.io/region: r1, topology.kubernetes.io/zone: z1, kubernetes.io/hostname: n1, topology.istio.io/subzone: s1}
spec: {}
---
apiVersion: v1
kind: Node
metadata:
  name: n2
  creationTimestamp: '2024-03-01T08:00:00Z'
  labels: {topology.kubernetes.io/region: r1, topology.kubernetes.io/zone: z2, kubernetes.io/hostname: n2}
spec: {}
---
apiVersion: v1
kind: Node
metadata:
  name: n3
  creationTimestamp: '2024-03-01T08:00:00Z'
  labels: {topology.kubernetes.io/region: r2, topology.kubernetes.io/zone: z1, kubernetes.io/hostname: n3}
spec: {}
---
apiVersion: v1
kind: Pod
metadata:
  name: web-0
  creationTimestamp: '2024-03-01T08:00:00Z'
  namespace: web
  labels: {security.istio.io/tlsMode: istio, app: web, version: v1}
spec:
  serviceAccountName: web-v1
  containers:
  - name: app
    image: x:1
    ports: []
  nodeName: n1
status:
  phase: Running
  podIP: 10.8.0.12
  podIPs:
  - {ip: 10.8.0.12}
  conditions:
  - {type: Ready, status: 'True'}
---
apiVersion: v1
kind: Pod
metadata:
  name: web-1
  creationTimestamp: '2024-03-01T08:00:00Z'
  namespace: web
  labels: {security.istio.io/tlsMode: istio, app: web, version: v1}
spec:
  serviceAccountName: web-v1
  containers:
  - name: app
    image: x:1
    ports: []
  nodeName: n2
status:
  phase: Running
  podIP: 10.8.0.13
  podIPs:
  - {ip: 10.8.0.13}
  conditions:
  - {type: Ready, status: 'True'}
---
apiVersion: v1
kind: Pod
metadata:
  name: web-2
  creationTimestamp: '2024-03-01T08:00:00Z'
  namespace: web
  labels: {security.istio.io/tlsMode: istio, app: web, version: v2}
spec:
  serviceAccountName: web-v2
  containers:
  - name: app
    image: x:1
    ports: []
  nodeName: n3
status:
  phase: Running
  podIP: 10.8.0.14
  podIPs:
  - {ip: 10.8.0.14}
  conditions:
  - {type: Ready, status: 'True'}
---
apiVersion: v1
kind: Service
metadata: {name: web, creationTimestamp: '2024-03-01T08:00:00Z', namespace: web}
spec:
  type: ClusterIP
  clusterIP: 10.96.0.2
  clusterIPs: [10.96.0.2]
  ports:
  - {protocol: TCP, name: http, port: 80, targetPort: 8080}
  - {protocol: TCP, name: grpc, port: 90, targetPort: 9090}
  - {protocol: TCP, name: any, port: 70, targetPort: 7070}
  selector: {app: web}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata:
  name: web-x
  creationTimestamp: '2024-03-01T08:00:00Z'
  namespace: web
  labels: {kubernetes.io/service-name: web}
addressType: IPv4
ports:
- {protocol: TCP, name: http, port: 8080}
- {protocol: TCP, name: grpc, port: 9090}
- {protocol: TCP, name: any, port: 7070}
endpoints:
- addresses: [10.8.0.12]
  conditions: {ready: true, serving: true, terminating: false}
  targetRef: {kind: Pod, name: web-0, namespace: web}
  nodeName: n1
- addresses: [10.8.0.13]
  conditions: {ready: false, serving: false, terminating: false}
  targetRef: {kind: Pod, name: web-1, namespace: web}
  nodeName: n2
- addresses: [10.8.0.14]
  conditions: {ready: true, serving: true, terminating: false}
  targetRef: {kind: Pod, name: web-2, namespace: web}
  nodeName: n3
