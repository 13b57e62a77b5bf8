# Services of every kind that routes tell apart, and two sidecars in different namespaces.
apiVersion: v1
kind: Namespace
metadata:
  name: istio-system
  creationTimestamp: '2024-03-01T08:00:00Z'
  labels: {kubernetes.io/metadata.name: istio-system}
---
apiVersion: v1
kind: Namespace
metadata:
  name: a
  creationTimestamp: '2024-03-01T08:00:00Z'
  labels: {kubernetes.io/metadata.name: a}
---
apiVersion: v1
kind: Namespace
metadata:
  name: b
  creationTimestamp: '2024-03-01T08:00:00Z'
  labels: {kubernetes.io/metadata.name: b}
---
apiVersion: v1
kind: Namespace
metadata:
  name: c
  creationTimestamp: '2024-03-01T08:00:00Z'
  labels: {kubernetes.io/metadata.name: c}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: istio
  creationTimestamp: '2024-03-01T08:00:00Z'
  namespace: istio-system
  labels: {istio.io/rev: default}
data: {mesh: 'rootNamespace: istio-system

    trustDomain: cluster.local

    '}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: istiod
  creationTimestamp: '2024-03-01T08:00:00Z'
  namespace: istio-system
  labels: {app: istiod, istio.io/rev: default}
spec:
  replicas: 1
  selector:
    matchLabels: {app: istiod}
  template:
    metadata:
      labels: {app: istiod, istio.io/rev: default}
    spec:
      serviceAccountName: istiod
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
  name: web
  creationTimestamp: '2024-03-01T08:00:00Z'
  namespace: a
  labels: {app: web}
spec:
  type: ClusterIP
  clusterIP: 10.80.0.11
  clusterIPs: [10.80.0.11]
  ports:
  - {name: http, port: 80, protocol: TCP, targetPort: 80}
  selector: {app: web}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata:
  name: web-x
  creationTimestamp: '2024-03-01T08:00:00Z'
  namespace: a
  labels: {kubernetes.io/service-name: web}
addressType: IPv4
ports:
- {name: http, port: 80, protocol: TCP}
endpoints:
- addresses: [10.8.0.11]
  conditions: {ready: true, serving: true, terminating: false}
  targetRef: {kind: Pod, name: web-0, namespace: a}
---
apiVersion: v1
kind: Service
metadata:
  name: multi
  creationTimestamp: '2024-03-01T08:00:00Z'
  namespace: a
  labels: {app: multi}
spec:
  type: ClusterIP
  clusterIP: 10.80.0.12
  clusterIPs: [10.80.0.12]
  ports:
  - {name: http, port: 80, protocol: TCP, targetPort: 80}
  - {name: http-alt, port: 8080, protocol: TCP, targetPort: 8080}
  - {name: grpc, port: 9090, protocol: TCP, targetPort: 9090}
  - {name: tcp-x, port: 9999, protocol: TCP, targetPort: 9999}
  selector: {app: multi}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata:
  name: multi-x
  creationTimestamp: '2024-03-01T08:00:00Z'
  namespace: a
  labels: {kubernetes.io/service-name: multi}
addressType: IPv4
ports:
- {name: http, port: 80, protocol: TCP}
- {name: http-alt, port: 8080, protocol: TCP}
- {name: grpc, port: 9090, protocol: TCP}
- {name: tcp-x, port: 9999, protocol: TCP}
endpoints:
- addresses: [10.8.0.12]
  conditions: {ready: true, serving: true, terminating: false}
  targetRef: {kind: Pod, name: multi-0, namespace: a}
---
apiVersion: v1
kind: Service
metadata:
  name: web
  creationTimestamp: '2024-03-01T08:00:00Z'
  namespace: b
  labels: {app: web}
spec:
  type: ClusterIP
  clusterIP: 10.80.0.13
  clusterIPs: [10.80.0.13]
  ports:
  - {name: http, port: 80, protocol: TCP, targetPort: 80}
  selector: {app: web}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata:
  name: web-x
  creationTimestamp: '2024-03-01T08:00:00Z'
  namespace: b
  labels: {kubernetes.io/service-name: web}
addressType: IPv4
ports:
- {name: http, port: 80, protocol: TCP}
endpoints:
- addresses: [10.8.0.13]
  conditions: {ready: true, serving: true, terminating: false}
  targetRef: {kind: Pod, name: web-0, namespace: b}
---
apiVersion: v1
kind: Service
metadata:
  name: auto
  creationTimestamp: '2024-03-01T08:00:00Z'
  namespace: b
  labels: {app: auto}
spec:
  type: ClusterIP
  clusterIP: 10.80.0.14
  clusterIPs: [10.80.0.14]
  ports:
  - {name: web, port: 8080, protocol: TCP, targetPort: 8080}
  selector: {app: auto}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata:
  name: auto-x
  creationTimestamp: '2024-03-01T08:00:00Z'
  namespace: b
  labels: {kubernetes.io/service-name: auto}
addressType: IPv4
ports:
- {name: web, port: 8080, protocol: TCP}
endpoints:
- addresses: [10.8.0.14]
  conditions: {ready: true, serving: true, terminating: false}
  targetRef: {kind: Pod, name: auto-0, namespace: b}
---
apiVersion: v1
kind: Service
metadata:
  name: hl
  creationTimestamp: '2024-03-01T08:00:00Z'
  namespace: b
  labels: {app: hl}
spec:
  type: ClusterIP
  clusterIP: None
  clusterIPs: [None]
  ports:
  - {name: http, port: 80, protocol: TCP, targetPort: 80}
  selector: {app: hl}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata:
  name: hl-x
  creationTimestamp: '2024-03-01T08:00:00Z'
  namespace: b
  labels: {kubernetes.io/service-name: hl}
addressType: IPv4
ports:
- {name: http, port: 80, protocol: TCP}
endpoints:
- addresses: [10.8.0.15]
  conditions: {ready: true, serving: true, terminating: false}
  targetRef: {kind: Pod, name: hl-0, namespace: b}
---
apiVersion: v1
kind: Service
metadata:
  name: hlauto
  creationTimestamp: '2024-03-01T08:00:00Z'
  namespace: a
  labels: {app: hlauto}
spec:
  type: ClusterIP
  clusterIP: None
  clusterIPs: [None]
  ports:
  - {name: web, port: 8081, protocol: TCP, targetPort: 8081}
  selector: {app: hlauto}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata:
  name: hlauto-x
  creationTimestamp: '2024-03-01T08:00:00Z'
  namespace: a
  labels: {kubernetes.io/service-name: hlauto}
addressType: IPv4
ports:
- {name: web, port: 8081, protocol: TCP}
endpoints:
- addresses: [10.8.0.16]
  conditions: {ready: true, serving: true, terminating: false}
  targetRef: {kind: Pod, name: hlauto-0, namespace: a}
---
apiVersion: v1
kind: Service
metadata:
  name: dns
  creationTimestamp: '2024-03-01T08:00:00Z'
  namespace: a
  labels: {app: dns}
spec:
  type: ClusterIP
  clusterIP: 10.80.0.17
  clusterIPs: [10.80.0.17]
  ports:
  - {name: dns, port: 53, protocol: UDP, targetPort: 53}
  - {name: dns-tcp, port: 53, protocol: TCP, targetPort: 53}
  selector: {app: dns}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata:
  name: dns-x
  creationTimestamp: '2024-03-01T08:00:00Z'
  namespace: a
  labels: {kubernetes.io/service-name: dns}
addressType: IPv4
ports:
- {name: dns, port: 53, protocol: UDP}
- {name: dns-tcp, port: 53, protocol: TCP}
endpoints:
- addresses: [10.8.0.17]
  conditions: {ready: true, serving: true, terminating: false}
  targetRef: {kind: Pod, name: dns-0, namespace: a}
---
apiVersion: v1
kind: Service
metadata:
  name: c1
  creationTimestamp: '2024-03-01T08:00:00Z'
  namespace: c
  labels: {app: c1}
spec:
  type: ClusterIP
  clusterIP: 10.80.0.18
  clusterIPs: [10.80.0.18]
  ports:
  - {name: http, port: 80, protocol: TCP, targetPort: 80}
  selector: {app: c1}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata:
  name: c1-x
  creationTimestamp: '2024-03-01T08:00:00Z'
  namespace: c
  labels: {kubernetes.io/service-name: c1}
addressType: IPv4
ports:
- {name: http, port: 80, protocol: TCP}
endpoints:
- addresses: [10.8.0.18]
  conditions: {ready: true, serving: true, terminating: false}
  targetRef: {kind: Pod, name: c1-0, namespace: c}
---
apiVersion: v1
kind: Service
metadata: {name: alias, creationTimestamp: '2024-03-01T08:00:00Z', namespace: a}
spec:
  type: ExternalName
  externalName: web.b.svc.cluster.local
  ports:
  - {name: http, port: 80, protocol: TCP, targetPort: 80}
---
apiVersion: v1
kind: Service
metadata: {name: alias2, creationTimestamp: '2024-03-01T08:00:00Z', namespace: b}
spec:
  type: ExternalName
  externalName: auto.b.svc.cluster.local
  ports:
  - {name: web, port: 8080, protocol: TCP, targetPort: 8080}
---
apiVersion: networking.istio.io/v1
kind: ServiceEntry
metadata: {name: ext, creationTimestamp: '2024-03-01T08:00:00Z', namespace: a}
spec:
  hosts: [api.example.com]
  ports:
  - {number: 80, name: http, protocol: HTTP}
  - {number: 443, name: tls, protocol: TLS}
  resolution: DNS
  location: MESH_EXTERNAL
---
apiVersion: networking.istio.io/v1
kind: ServiceEntry
metadata: {name: wild, creationTimestamp: '2024-03-01T08:00:00Z', namespace: b}
spec:
  hosts: ['*.wild.example.com']
  ports:
  - {number: 80, name: http, protocol: HTTP}
  resolution: NONE
  location: MESH_EXTERNAL
---
apiVersion: networking.istio.io/v1
kind: ServiceEntry
metadata: {name: vip, creationTimestamp: '2024-03-01T08:00:00Z', namespace: c}
spec:
  hosts: [vip.example.com]
  ports:
  - {number: 80, name: http, protocol: HTTP}
  - {number: 8443, name: http-x, protocol: HTTP}
  resolution: STATIC
  location: MESH_EXTERNAL
  addresses: [240.1.1.1]
  endpoints:
  - {address: 1.2.3.4}
---
apiVersion: networking.istio.io/v1
kind: ServiceEntry
metadata: {name: cidr, creationTimestamp: '2024-03-01T08:00:00Z', namespace: c}
spec:
  hosts: [cidr.example.com]
  ports:
  - {number: 80, name: http, protocol: HTTP}
  resolution: NONE
  location: MESH_EXTERNAL
  addresses: [192.168.0.0/16]
---
apiVersion: networking.istio.io/v1
kind: ServiceEntry
metadata: {name: shortclash, creationTimestamp: '2024-03-01T08:00:00Z', namespace: c}
spec:
  hosts: [web.a]
  ports:
  - {number: 80, name: http, protocol: HTTP}
  resolution: DNS
  location: MESH_EXTERNAL
---
apiVersion: networking.istio.io/v1
kind: ServiceEntry
metadata: {name: autose, creationTimestamp: '2024-03-01T08:00:00Z', namespace: c}
spec:
  hosts: [autose.example.com]
  ports:
  - {number: 7000, name: what, protocol: ''}
  resolution: STATIC
  location: MESH_EXTERNAL
  addresses: [240.2.2.2]
  endpoints:
  - {address: 1.2.3.4}
---
apiVersion: v1
kind: Pod
metadata:
  name: client
  creationTimestamp: '2024-03-01T08:00:00Z'
  namespace: a
  labels: {app: client}
spec:
  serviceAccountName: default
  containers:
  - name: app
    image: app:1
    ports:
    - {containerPort: 80}
  - name: istio-proxy
    image: docker.io/istio/proxyv2:1.31.0
    args: [proxy, sidecar, --domain, $(POD_NAMESPACE).svc.cluster.local]
    env:
    - {name: POD_NAME, value: client}
    - {name: POD_NAMESPACE, value: a}
    - {name: INSTANCE_IP, value: 10.8.1.19}
status:
  phase: Running
  podIP: 10.8.1.19
  podIPs:
  - {ip: 10.8.1.19}
  conditions:
  - {type: Ready, status: 'True'}
---
apiVersion: v1
kind: Pod
metadata:
  name: inb
  creationTimestamp: '2024-03-01T08:00:00Z'
  namespace: b
  labels: {app: other}
spec:
  serviceAccountName: default
  containers:
  - name: app
    image: app:1
    ports:
    - {containerPort: 80}
  - name: istio-proxy
    image: docker.io/istio/proxyv2:1.31.0
    args: [proxy, sidecar, --domain, $(POD_NAMESPACE).svc.cluster.local]
    env:
    - {name: POD_NAME, value: inb}
    - {name: POD_NAMESPACE, value: b}
    - {name: INSTANCE_IP, value: 10.8.1.20}
status:
  phase: Running
  podIP: 10.8.1.20
  podIPs:
  - {ip: 10.8.1.20}
  conditions:
  - {type: Ready, status: 'True'}
