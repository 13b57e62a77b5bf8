# Every resolution of services; DNS clusters and subsets without endpoints vanish; aliases and UDP have none.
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
    - {name: INSTANCE_IP, value: 10.8.0.19}
  nodeName: n1
status:
  phase: Running
  podIP: 10.8.0.19
  podIPs:
  - {ip: 10.8.0.19}
  conditions:
  - {type: Ready, status: 'True'}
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
  - {protocol: TCP, name: tcp-y, port: 81, targetPort: 8080}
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
- {protocol: TCP, name: tcp-y, port: 8080}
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
metadata: {name: headless, creationTimestamp: '2024-03-01T08:00:00Z', namespace: web}
spec:
  host: headless
  subsets:
  - name: v1
    labels: {version: v1}
---
apiVersion: networking.istio.io/v1
kind: ServiceEntry
metadata: {name: dns, creationTimestamp: '2024-03-01T08:00:00Z', namespace: web}
spec:
  hosts: [dns.example.com]
  ports:
  - {number: 443, name: https, protocol: HTTPS}
  - {number: 80, name: http, protocol: HTTP}
  resolution: DNS
---
apiVersion: networking.istio.io/v1
kind: DestinationRule
metadata: {name: dns, creationTimestamp: '2024-03-01T08:00:00Z', namespace: web}
spec:
  host: dns.example.com
  trafficPolicy:
    tls: {mode: SIMPLE}
  subsets:
  - name: gone
    labels: {x: none}
  - {name: all}
---
apiVersion: networking.istio.io/v1
kind: ServiceEntry
metadata: {name: dnseps, creationTimestamp: '2024-03-01T08:00:00Z', namespace: web}
spec:
  hosts: [dnseps.example.com]
  ports:
  - {number: 443, name: https, protocol: HTTPS}
  - {number: 80, name: http, protocol: HTTP}
  resolution: DNS
  location: MESH_INTERNAL
  endpoints:
  - address: x.example.com
    labels: {v: '1'}
    locality: r1/z1
    ports: {http: 8080}
  - address: y.example.com
    labels: {v: '2'}
    locality: r2/z1
    weight: 5
---
apiVersion: networking.istio.io/v1
kind: DestinationRule
metadata: {name: dnseps, creationTimestamp: '2024-03-01T08:00:00Z', namespace: web}
spec:
  host: dnseps.example.com
  trafficPolicy:
    outlierDetection: {consecutive5xxErrors: 1}
  subsets:
  - name: one
    labels: {v: '1'}
  - name: two
    labels: {v: '2'}
    trafficPolicy:
      loadBalancer: {simple: PASSTHROUGH}
  - name: zero
    labels: {v: '0'}
---
apiVersion: networking.istio.io/v1
kind: ServiceEntry
metadata: {name: rr, creationTimestamp: '2024-03-01T08:00:00Z', namespace: web}
spec:
  hosts: [rr.example.com]
  ports:
  - {number: 443, name: https, protocol: HTTPS}
  - {number: 80, name: http, protocol: HTTP}
  resolution: DNS_ROUND_ROBIN
---
apiVersion: networking.istio.io/v1
kind: ServiceEntry
metadata:
  name: race
  creationTimestamp: '2024-03-01T08:00:00Z'
  namespace: web
  annotations: {istio.io/connect-strategy: RACE_FIRST_TCP_CONNECT}
spec:
  hosts: [race.example.com]
  ports:
  - {number: 443, name: https, protocol: HTTPS}
  - {number: 80, name: http, protocol: HTTP}
  resolution: DNS
---
apiVersion: networking.istio.io/v1
kind: ServiceEntry
metadata: {name: selected, creationTimestamp: '2024-03-01T08:00:00Z', namespace: web}
spec:
  hosts: [selected.example.com]
  ports:
  - {number: 443, name: https, protocol: HTTPS}
  - {number: 80, name: http, protocol: HTTP}
  resolution: DNS
  location: MESH_INTERNAL
  workloadSelector:
    labels: {app: none}
---
apiVersion: networking.istio.io/v1
kind: ServiceEntry
metadata: {name: none, creationTimestamp: '2024-03-01T08:00:00Z', namespace: web}
spec:
  hosts: [none.example.com, '*.wild.example.com']
  ports:
  - {number: 443, name: https, protocol: TLS, targetPort: 8443}
  - {number: 90, name: tcp, protocol: TCP}
  resolution: NONE
---
apiVersion: networking.istio.io/v1
kind: ServiceEntry
metadata: {name: static, creationTimestamp: '2024-03-01T08:00:00Z', namespace: web}
spec:
  hosts: [static.example.com]
  ports:
  - {number: 443, name: https, protocol: HTTPS}
  - {number: 80, name: http, protocol: HTTP}
  resolution: STATIC
  location: MESH_INTERNAL
  addresses: [10.5.5.5, 10.5.6.0/24]
  subjectAltNames: ['spiffe://foo/ns/a/sa/b', dns.name]
  endpoints:
  - address: 1.2.3.4
    labels: {security.istio.io/tlsMode: istio}
    serviceAccount: sesa
    weight: 3
  - {address: 1.2.3.5, locality: r1/z2/s9}
---
apiVersion: networking.istio.io/v1
kind: ServiceEntry
metadata: {name: dynamic, creationTimestamp: '2024-03-01T08:00:00Z', namespace: web}
spec:
  hosts: ['*.dyn.example.com']
  ports:
  - {number: 80, name: http, protocol: HTTP}
  - {number: 8443, name: tls, protocol: TLS}
  - {number: 50, name: grpc, protocol: GRPC}
  resolution: DYNAMIC_DNS
---
apiVersion: networking.istio.io/v1
kind: DestinationRule
metadata: {name: dynamic, creationTimestamp: '2024-03-01T08:00:00Z', namespace: web}
spec:
  host: '*.dyn.example.com'
  trafficPolicy:
    tls: {mode: SIMPLE, sni: x}
---
apiVersion: v1
kind: Service
metadata: {name: alias, creationTimestamp: '2024-03-01T08:00:00Z', namespace: web}
spec:
  type: ExternalName
  externalName: web.web.svc.cluster.local
  ports:
  - {name: http, port: 80}
---
apiVersion: v1
kind: Service
metadata: {name: udp, creationTimestamp: '2024-03-01T08:00:00Z', namespace: web}
spec:
  type: ClusterIP
  clusterIP: 10.96.0.8
  clusterIPs: [10.96.0.8]
  ports:
  - {protocol: UDP, name: dns, port: 53}
  selector: {app: web}
