# TLS of DestinationRules, PeerAuthentication of a workload, and a service without sidecars.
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
    - {name: INSTANCE_IP, value: 10.8.0.16}
  nodeName: n1
status:
  phase: Running
  podIP: 10.8.0.16
  podIPs:
  - {ip: 10.8.0.16}
  conditions:
  - {type: Ready, status: 'True'}
---
apiVersion: security.istio.io/v1
kind: PeerAuthentication
metadata: {name: v2, creationTimestamp: '2024-03-01T08:00:00Z', namespace: web}
spec:
  selector:
    matchLabels: {version: v2}
  mtls: {mode: DISABLE}
---
apiVersion: networking.istio.io/v1
kind: DestinationRule
metadata: {name: web, creationTimestamp: '2024-03-01T08:00:00Z', namespace: web}
spec:
  host: web
  subsets:
  - name: mutual
    trafficPolicy:
      tls: {mode: MUTUAL, clientCertificate: /c, privateKey: /k}
  - name: secret
    trafficPolicy:
      tls: {mode: SIMPLE, credentialName: foo}
  - name: map
    trafficPolicy:
      tls: {mode: SIMPLE, credentialName: 'configmap://web/foo'}
  - name: open
    trafficPolicy:
      tls: {mode: SIMPLE, insecureSkipVerify: true}
  - name: plain
    trafficPolicy:
      tls: {mode: DISABLE}
---
apiVersion: v1
kind: Service
metadata:
  name: bare
  creationTimestamp: '2024-03-01T08:00:00Z'
  namespace: web
  annotations: {alpha.istio.io/kubernetes-serviceaccounts: raw, alpha.istio.io/canonical-serviceaccounts: sp@x}
spec:
  type: ClusterIP
  clusterIP: 10.96.0.3
  clusterIPs: [10.96.0.3]
  ports:
  - {protocol: TCP, name: http, port: 80, targetPort: 8080}
  selector: {app: web}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata:
  name: bare-x
  creationTimestamp: '2024-03-01T08:00:00Z'
  namespace: web
  labels: {kubernetes.io/service-name: bare}
addressType: IPv4
ports:
- {protocol: TCP, name: http, port: 8080}
endpoints:
- addresses: [10.8.9.9]
  conditions: {ready: true, serving: true, terminating: false}
  targetRef: {kind: Pod, name: bare-0, namespace: web}
---
apiVersion: v1
kind: Pod
metadata:
  name: bare-0
  creationTimestamp: '2024-03-01T08:00:00Z'
  namespace: web
  labels: {app: bare, app.kubernetes.io/name: BARE, version: v9}
spec:
  serviceAccountName: default
  containers:
  - name: app
    image: x:1
    ports: []
status:
  phase: Running
  podIP: 10.8.9.9
  podIPs:
  - {ip: 10.8.9.9}
  conditions:
  - {type: Ready, status: 'True'}
---
apiVersion: networking.istio.io/v1
kind: DestinationRule
metadata: {name: bare, creationTimestamp: '2024-03-01T08:00:00Z', namespace: web}
spec:
  host: bare
  trafficPolicy:
    tls: {mode: SIMPLE, credentialName: x}
  workloadSelector:
    matchLabels: {app: client}
---
apiVersion: networking.istio.io/v1
kind: DestinationRule
metadata: {name: bare, creationTimestamp: '2024-03-01T08:00:00Z', namespace: shop}
spec:
  host: bare.web.svc.cluster.local
  trafficPolicy:
    tls: {mode: SIMPLE, credentialName: x}
  workloadSelector:
    matchLabels: {app: client}
