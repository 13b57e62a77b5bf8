# What tcp and tls routes of VirtualServices and DestinationRules make of chains.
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
    outboundClusterStatName: "%SERVICE%_%SERVICE_PORT%"
    inboundClusterStatName: "in_%SERVICE_FQDN%_%SERVICE_PORT_NAME%"
    accessLogFile: /dev/stdout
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
  name: web2
  namespace: shop
  creationTimestamp: '2024-03-01T08:03:00Z'
spec:
  type: ClusterIP
  clusterIP: '10.96.0.11'
  clusterIPs: ['10.96.0.11']
  ports:
  - {name: tcp, port: 7000, targetPort: 7000}
---
apiVersion: v1
kind: Service
metadata:
  name: tlsonly
  namespace: shop
  creationTimestamp: '2024-03-01T08:03:00Z'
spec:
  type: ClusterIP
  clusterIP: 'None'
  clusterIPs: ['None']
  ports:
  - {name: tls, port: 8443, targetPort: 8443}
---
apiVersion: networking.istio.io/v1
kind: ServiceEntry
metadata:
  name: wild
  namespace: pay
  creationTimestamp: '2024-03-01T08:03:00Z'
spec:
  hosts: ["*.wild.example"]
  ports: [{number: 443, name: tls, protocol: TLS}]
  resolution: NONE
---
apiVersion: networking.istio.io/v1
kind: VirtualService
metadata:
  name: tcp
  namespace: shop
  creationTimestamp: '2024-03-01T08:04:00Z'
spec:
  hosts: [web.shop.svc.cluster.local]
  tcp:
  - match: [{port: 7000, sourceLabels: {app: web}}]
    route: [{destination: {host: web2, port: {number: 7000}}, weight: 20},{destination: {host: web, subset: v1}, weight: 80}]
  - match: [{port: 7000, destinationSubnets: [10.1.0.0/16, 10.0.0.0/16]}]
    route: [{destination: {host: web2}}]
  - match: [{gateways: [x]}]
    route: [{destination: {host: nothing}}]
---
apiVersion: networking.istio.io/v1
kind: VirtualService
metadata:
  name: tls
  namespace: shop
  creationTimestamp: '2024-03-01T08:05:00Z'
spec:
  hosts: ["*.wild.example", ledger.pay.svc.cluster.local]
  tls:
  - match: [{sniHosts: [a.wild.example], port: 443}, {sniHosts: [b.wild.example], destinationSubnets: [10.2.0.0/16]},{sniHosts: [a.wild.example]}]
    route: [{destination: {host: web2, port: {number: 7000}}}]
  - match: [{sniHosts: ["*.wild.example"], sourceNamespace: pay}]
    route: [{destination: {host: "*.wild.example"}, weight: 50},{destination: {host: web2}, weight: 50}]
---
apiVersion: networking.istio.io/v1
kind: DestinationRule
metadata:
  name: web2
  namespace: shop
  creationTimestamp: '2024-03-01T08:05:00Z'
spec:
  host: web2
  trafficPolicy:
    connectionPool: {tcp: {idleTimeout: 33s, maxConnectionDuration: 10s}}
    loadBalancer: {consistentHash: {useSourceIp: true}}
    tunnel: {protocol: POST, targetHost: t.example, targetPort: 3128}
---
apiVersion: networking.istio.io/v1
kind: DestinationRule
metadata:
  name: web
  namespace: shop
  creationTimestamp: '2024-03-01T08:05:00Z'
spec:
  host: web
  subsets:
  - {name: v1, labels: {version: v1}, trafficPolicy: {loadBalancer: {simple: RANDOM}}}
