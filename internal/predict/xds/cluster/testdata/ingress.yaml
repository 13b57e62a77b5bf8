# Inbound clusters of Sidecar.ingress.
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
    - {name: INSTANCE_IP, value: 10.8.0.22}
  nodeName: n1
status:
  phase: Running
  podIP: 10.8.0.22
  podIPs:
  - {ip: 10.8.0.22}
  conditions:
  - {type: Ready, status: 'True'}
---
apiVersion: v1
kind: Service
metadata: {name: one, creationTimestamp: '2024-03-01T08:00:00Z', namespace: shop}
spec:
  type: ClusterIP
  clusterIP: 10.96.0.14
  clusterIPs: [10.96.0.14]
  ports:
  - {protocol: TCP, name: http, port: 80, targetPort: 8080}
  - {protocol: TCP, name: x, port: 9000, targetPort: 9000}
  selector: {app: client}
---
apiVersion: networking.istio.io/v1
kind: Sidecar
metadata: {name: ingress, creationTimestamp: '2024-03-01T08:00:00Z', namespace: shop}
spec:
  workloadSelector:
    labels: {app: client}
  inboundConnectionPool:
    tcp: {maxConnections: 5}
  ingress:
  - port: {number: 8080, protocol: HTTP, name: http}
    defaultEndpoint: 127.0.0.1:9999
    connectionPool:
      http: {http1MaxPendingRequests: 7, idleTimeout: 5s}
  - port: {number: 9000, protocol: GRPC, name: g}
    defaultEndpoint: unix:///var/run/x.sock
  - port: {number: 9001, protocol: TCP, name: t}
    defaultEndpoint: 0.0.0.0:123
  - port: {number: 9002, protocol: TCP, name: u}
  egress:
  - hosts: [./*]
