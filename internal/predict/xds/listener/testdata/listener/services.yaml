# Protocol classes, headless services, addresses, and what meets on one port.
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
---
apiVersion: v1
kind: Service
metadata:
  name: db
  namespace: shop
  creationTimestamp: '2024-03-01T08:03:00Z'
spec:
  type: ClusterIP
  clusterIP: 'None'
  clusterIPs: ['None']
  ports:
  - {name: tcp, port: 5432, targetPort: 9999}
  selector: {app: db}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata:
  name: db-x4
  namespace: shop
  creationTimestamp: '2024-03-01T08:00:00Z'
  labels: {kubernetes.io/service-name: db}
addressType: IPv4
ports:
- {protocol: TCP, name: 'tcp', port: 9999}
endpoints:
- addresses: ['10.8.1.1']
  conditions: {ready: true, serving: true, terminating: false}
- addresses: ['10.8.1.2']
  conditions: {ready: true, serving: true, terminating: false}
---
apiVersion: v1
kind: Service
metadata:
  name: auto-hl
  namespace: shop
  creationTimestamp: '2024-03-01T08:04:00Z'
spec:
  type: ClusterIP
  clusterIP: 'None'
  clusterIPs: ['None']
  ports:
  - {name: foo, port: 5432, targetPort: 9999}
  selector: {app: auto-hl}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata:
  name: auto-hl-x4
  namespace: shop
  creationTimestamp: '2024-03-01T08:00:00Z'
  labels: {kubernetes.io/service-name: auto-hl}
addressType: IPv4
ports:
- {protocol: TCP, name: 'foo', port: 9999}
endpoints:
- addresses: ['10.8.1.1']
  conditions: {ready: true, serving: true, terminating: false}
- addresses: ['10.8.0.1']
  conditions: {ready: true, serving: true, terminating: false}
  targetRef: {kind: Pod, name: web-0, namespace: shop}
---
apiVersion: v1
kind: Service
metadata:
  name: http-hl
  namespace: shop
  creationTimestamp: '2024-03-01T08:05:00Z'
spec:
  type: ClusterIP
  clusterIP: 'None'
  clusterIPs: ['None']
  ports:
  - {name: http, port: 5432, targetPort: 9999}
  selector: {app: http-hl}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata:
  name: http-hl-x4
  namespace: shop
  creationTimestamp: '2024-03-01T08:00:00Z'
  labels: {kubernetes.io/service-name: http-hl}
addressType: IPv4
ports:
- {protocol: TCP, name: 'http', port: 9999}
endpoints:
- addresses: ['10.8.1.3']
  conditions: {ready: true, serving: true, terminating: false}
---
apiVersion: v1
kind: Service
metadata:
  name: none-hl
  namespace: shop
  creationTimestamp: '2024-03-01T08:05:00Z'
spec:
  type: ClusterIP
  clusterIP: 'None'
  clusterIPs: ['None']
  ports:
  - {name: tcp, port: 5433, targetPort: 5433}
  selector: {app: nothing}
---
apiVersion: v1
kind: Service
metadata:
  name: udp
  namespace: shop
  creationTimestamp: '2024-03-01T08:06:00Z'
spec:
  type: ClusterIP
  clusterIP: '10.96.1.1'
  clusterIPs: ['10.96.1.1']
  ports:
  - {name: dns, port: 53, protocol: UDP, targetPort: 53}
  - {name: dns-tcp, port: 53, protocol: TCP, targetPort: 53}
---
apiVersion: v1
kind: Service
metadata:
  name: stats
  namespace: shop
  creationTimestamp: '2024-03-01T08:06:00Z'
spec:
  type: ClusterIP
  clusterIP: '10.96.1.2'
  clusterIPs: ['10.96.1.2']
  ports:
  - {name: http, port: 15090, targetPort: 15090}
  - {name: http-b, port: 15021, targetPort: 15021}
  - {name: http-c, port: 15001, targetPort: 15001}
  - {name: http-d, port: 15006, targetPort: 15006}
  - {name: tcp-e, port: 15010, targetPort: 15010}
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
  - {name: x, port: 3307, targetPort: 3307}
  - {appProtocol: mysql, name: yy, port: 3308, targetPort: 3308}
  - {name: redis, port: 6379, targetPort: 6379}
  - {name: tls, port: 8443, targetPort: 8443}
  - {name: grpc-web, port: 8081, targetPort: 8081}
---
apiVersion: v1
kind: Service
metadata:
  name: ext
  namespace: shop
  creationTimestamp: '2024-03-01T08:07:00Z'
spec:
  type: ExternalName
  ports:
  - {name: http, port: 80, targetPort: 80}
  externalName: web.shop.svc.cluster.local
---
apiVersion: v1
kind: Service
metadata:
  name: ext2
  namespace: shop
  creationTimestamp: '2024-03-01T08:07:00Z'
spec:
  type: ExternalName
  ports:
  - {name: https, port: 443, targetPort: 443}
  externalName: secure.example.com
---
apiVersion: networking.istio.io/v1
kind: ServiceEntry
metadata:
  name: tcp1
  namespace: pay
  creationTimestamp: '2024-03-01T08:10:00Z'
spec:
  hosts: [a.tcp.example]
  ports: [{number: 9000, name: tcp, protocol: TCP}]
  resolution: NONE
---
apiVersion: networking.istio.io/v1
kind: ServiceEntry
metadata:
  name: tcp2
  namespace: pay
  creationTimestamp: '2024-03-01T08:11:00Z'
spec:
  hosts: [b.tcp.example]
  ports: [{number: 9000, name: tcp, protocol: TCP}]
  resolution: NONE
---
apiVersion: networking.istio.io/v1
kind: ServiceEntry
metadata:
  name: tls1
  namespace: pay
  creationTimestamp: '2024-03-01T08:12:00Z'
spec:
  hosts: [a.tls.example, b.tls.example]
  ports: [{number: 9000, name: tls, protocol: TLS}]
  resolution: NONE
---
apiVersion: networking.istio.io/v1
kind: ServiceEntry
metadata:
  name: http9000
  namespace: pay
  creationTimestamp: '2024-03-01T08:13:00Z'
spec:
  hosts: [a.http.example]
  ports: [{number: 9000, name: http, protocol: HTTP}]
  resolution: NONE
---
apiVersion: networking.istio.io/v1
kind: ServiceEntry
metadata:
  name: auto9000
  namespace: pay
  creationTimestamp: '2024-03-01T08:14:00Z'
spec:
  hosts: [a.auto.example]
  ports: [{number: 9000, name: foo, protocol: ""}]
  resolution: NONE
---
apiVersion: networking.istio.io/v1
kind: ServiceEntry
metadata:
  name: httpfirst
  namespace: pay
  creationTimestamp: '2024-03-01T08:15:00Z'
spec:
  hosts: [c.http.example]
  ports: [{number: 9001, name: http, protocol: HTTP}]
  resolution: NONE
---
apiVersion: networking.istio.io/v1
kind: ServiceEntry
metadata:
  name: tcpafter
  namespace: pay
  creationTimestamp: '2024-03-01T08:16:00Z'
spec:
  hosts: [c.tcp.example]
  ports: [{number: 9001, name: tcp, protocol: TCP}]
  resolution: NONE
---
apiVersion: networking.istio.io/v1
kind: ServiceEntry
metadata:
  name: mongo1
  namespace: pay
  creationTimestamp: '2024-03-01T08:17:00Z'
spec:
  hosts: [a.mongo.example]
  ports: [{number: 9001, name: mongo, protocol: MONGO}]
  resolution: NONE
---
apiVersion: networking.istio.io/v1
kind: ServiceEntry
metadata:
  name: mongofirst
  namespace: pay
  creationTimestamp: '2024-03-01T08:17:00Z'
spec:
  hosts: [b.mongo.example]
  ports: [{number: 9002, name: mongo, protocol: MONGO}]
  resolution: NONE
---
apiVersion: networking.istio.io/v1
kind: ServiceEntry
metadata:
  name: httpaftermongo
  namespace: pay
  creationTimestamp: '2024-03-01T08:18:00Z'
spec:
  hosts: [d.http.example]
  ports: [{number: 9002, name: http, protocol: HTTP}]
  resolution: NONE
---
apiVersion: networking.istio.io/v1
kind: ServiceEntry
metadata:
  name: cidr
  namespace: pay
  creationTimestamp: '2024-03-01T08:19:00Z'
spec:
  hosts: [net.example]
  addresses: [192.168.0.0/16, 172.16.0.0/12]
  ports: [{number: 9003, name: tcp, protocol: TCP}, {number: 9004, name: tls, protocol: TLS}]
  resolution: NONE
---
apiVersion: networking.istio.io/v1
kind: ServiceEntry
metadata:
  name: cidrauto
  namespace: pay
  creationTimestamp: '2024-03-01T08:19:00Z'
spec:
  hosts: [netauto.example]
  addresses: [192.168.0.0/16]
  ports: [{number: 9005, name: foo, protocol: ""}]
  resolution: NONE
---
apiVersion: networking.istio.io/v1
kind: ServiceEntry
metadata:
  name: cidr2
  namespace: pay
  creationTimestamp: '2024-03-01T08:20:00Z'
spec:
  hosts: [net2.example]
  addresses: [192.168.5.7/16]
  ports: [{number: 9003, name: tcp, protocol: TCP}]
  resolution: STATIC
  endpoints: [{address: 1.2.3.4}]
---
apiVersion: networking.istio.io/v1
kind: ServiceEntry
metadata:
  name: secure
  namespace: pay
  creationTimestamp: '2024-03-01T08:21:00Z'
spec:
  hosts: [secure.example.com]
  ports: [{number: 443, name: tls, protocol: TLS}]
  resolution: DNS
---
apiVersion: networking.istio.io/v1
kind: ServiceEntry
metadata:
  name: vip
  namespace: pay
  creationTimestamp: '2024-03-01T08:22:00Z'
spec:
  hosts: [vip.example.com]
  addresses: [240.1.0.1]
  ports: [{number: 443, name: tls, protocol: TLS},{number: 25, name: smtp, protocol: TCP}]
  resolution: DNS
