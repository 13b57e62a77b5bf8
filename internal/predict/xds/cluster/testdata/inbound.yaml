# Inbound clusters of service targets, and the name table of a proxy that captures DNS.
apiVersion: v1
kind: Pod
metadata:
  name: client-0
  creationTimestamp: '2024-03-01T08:00:00Z'
  namespace: shop
  labels: {app: client, security.istio.io/tlsMode: istio, service.istio.io/canonical-name: client, service.istio.io/canonical-revision: latest}
spec:
  serviceAccountName: default
  containers:
  - name: app
    image: x:1
    ports:
    - {containerPort: 8080}
  - name: istio-proxy
    image: docker.io/istio/proxyv2:1.31.0
    args: [proxy, sidecar, --domain, $(POD_NAMESPACE).svc.cluster.local]
    env:
    - {name: POD_NAME, value: client-0}
    - {name: POD_NAMESPACE, value: shop}
    - {name: INSTANCE_IP, value: 10.8.0.21}
    - {name: ISTIO_META_DNS_CAPTURE, value: 'true'}
  nodeName: n1
status:
  phase: Running
  podIP: 10.8.0.21
  podIPs:
  - {ip: 10.8.0.21}
  conditions:
  - {type: Ready, status: 'True'}
---
apiVersion: v1
kind: Service
metadata: {name: one, creationTimestamp: '2024-03-01T08:00:00Z', namespace: shop}
spec:
  type: ClusterIP
  clusterIP: 10.96.0.11
  clusterIPs: [10.96.0.11]
  ports:
  - {protocol: TCP, name: http, port: 80, targetPort: 8080}
  - {protocol: TCP, name: auto, port: 81, targetPort: 8081}
  - {protocol: UDP, name: dns, port: 53, targetPort: 5353}
  selector: {app: client}
---
apiVersion: v1
kind: Service
metadata: {name: two, creationTimestamp: '2024-03-01T08:00:00Z', namespace: shop}
spec:
  type: ClusterIP
  clusterIP: 10.96.0.12
  clusterIPs: [10.96.0.12]
  ports:
  - {protocol: TCP, name: http, port: 80, targetPort: 8080}
  selector: {app: client}
---
apiVersion: networking.istio.io/v1
kind: DestinationRule
metadata: {name: one, creationTimestamp: '2024-03-01T08:00:00Z', namespace: shop}
spec:
  host: one
  trafficPolicy:
    connectionPool:
      http: {idleTimeout: 8s, http1MaxPendingRequests: 3}
---
apiVersion: v1
kind: Service
metadata: {name: headless, creationTimestamp: '2024-03-01T08:00:00Z', namespace: web}
spec:
  type: ClusterIP
  clusterIP: None
  clusterIPs: [None]
  ports:
  - {protocol: TCP, name: http, port: 80, targetPort: 8080}
  selector: {app: web}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata:
  name: headless-x
  creationTimestamp: '2024-03-01T08:00:00Z'
  namespace: web
  labels: {kubernetes.io/service-name: headless}
addressType: IPv4
ports:
- {protocol: TCP, name: http, port: 8080}
endpoints:
- addresses: [10.8.0.12]
  conditions: {ready: true, serving: true, terminating: false}
  targetRef: {kind: Pod, name: web-0, namespace: web}
  hostname: web-0
- addresses: [10.8.0.13]
  conditions: {ready: true, serving: true, terminating: false}
  targetRef: {kind: Pod, name: web-1, namespace: web}
- addresses: [10.8.0.14]
  conditions: {ready: false, serving: false, terminating: false}
  targetRef: {kind: Pod, name: web-2, namespace: web}
---
apiVersion: networking.istio.io/v1
kind: ServiceEntry
metadata: {name: vip, creationTimestamp: '2024-03-01T08:00:00Z', namespace: web}
spec:
  hosts: [vip.example.com]
  ports:
  - {number: 443, name: https, protocol: HTTPS}
  - {number: 80, name: http, protocol: HTTP}
  resolution: STATIC
  addresses: [10.5.5.5, 10.5.6.0/24, 10.5.5.6]
  endpoints:
  - {address: 1.2.3.4}
