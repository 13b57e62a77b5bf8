# A gateway with AUTO_PASSTHROUGH: SNI-DNAT clusters of all internal services, with mTLS endpoints only.
apiVersion: v1
kind: Pod
metadata:
  name: gw-0
  creationTimestamp: '2024-03-01T08:00:00Z'
  namespace: shop
  labels: {app: gw, istio: gw, security.istio.io/tlsMode: istio, service.istio.io/canonical-name: gw, service.istio.io/canonical-revision: latest}
spec:
  serviceAccountName: default
  containers:
  - name: app
    image: x:1
    ports:
    - {containerPort: 15443}
  - name: istio-proxy
    image: docker.io/istio/proxyv2:1.31.0
    args: [proxy, router, --domain, $(POD_NAMESPACE).svc.cluster.local]
    env:
    - {name: POD_NAME, value: gw-0}
    - {name: POD_NAMESPACE, value: shop}
    - {name: INSTANCE_IP, value: 10.8.0.20}
    - {name: ISTIO_META_DNS_CAPTURE, value: 'true'}
  nodeName: n1
status:
  phase: Running
  podIP: 10.8.0.20
  podIPs:
  - {ip: 10.8.0.20}
  conditions:
  - {type: Ready, status: 'True'}
---
apiVersion: v1
kind: Service
metadata: {name: gw, creationTimestamp: '2024-03-01T08:00:00Z', namespace: shop}
spec:
  type: ClusterIP
  clusterIP: 10.96.0.9
  clusterIPs: [10.96.0.9]
  ports:
  - {protocol: TCP, name: tls, port: 15443, targetPort: 15443}
  selector: {app: gw}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata:
  name: gw-x
  creationTimestamp: '2024-03-01T08:00:00Z'
  namespace: shop
  labels: {kubernetes.io/service-name: gw}
addressType: IPv4
ports:
- {protocol: TCP, name: tls, port: 15443}
endpoints:
- addresses: [10.8.0.20]
  conditions: {ready: true, serving: true, terminating: false}
  targetRef: {kind: Pod, name: gw-0, namespace: shop}
---
apiVersion: networking.istio.io/v1
kind: Gateway
metadata: {name: gw, creationTimestamp: '2024-03-01T08:00:00Z', namespace: shop}
spec:
  selector: {istio: gw}
  servers:
  - port: {number: 15443, name: tls, protocol: TLS}
    tls: {mode: AUTO_PASSTHROUGH}
    hosts: ['*.local']
---
apiVersion: networking.istio.io/v1
kind: ServiceEntry
metadata: {name: external, creationTimestamp: '2024-03-01T08:00:00Z', namespace: web}
spec:
  hosts: [external.example.com]
  ports:
  - {number: 443, name: https, protocol: HTTPS}
  - {number: 80, name: http, protocol: HTTP}
  resolution: STATIC
  endpoints:
  - {address: 1.2.3.4}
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
  nodeName: n1
- addresses: [10.8.0.13]
  conditions: {ready: true, serving: true, terminating: false}
  targetRef: {kind: Pod, name: web-1, namespace: web}
  nodeName: n2
- addresses: [10.8.0.14]
  conditions: {ready: true, serving: true, terminating: false}
  targetRef: {kind: Pod, name: web-2, namespace: web}
  nodeName: n3
---
apiVersion: networking.istio.io/v1
kind: DestinationRule
metadata: {name: web, creationTimestamp: '2024-03-01T08:00:00Z', namespace: web}
spec:
  host: web
  subsets:
  - name: v1
    labels: {version: v1}
---
apiVersion: networking.istio.io/v1
kind: DestinationRule
metadata: {name: external, creationTimestamp: '2024-03-01T08:00:00Z', namespace: shop}
spec:
  host: external.example.com
  trafficPolicy:
    tls:
      mode: MUTUAL
      credentialName: kubernetes-gateway://a/b
      subjectAltNames: [z]
