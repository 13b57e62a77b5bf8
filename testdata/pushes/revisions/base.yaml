# Two revisions with discoverySelectors. The default one filters gateway clusters. Two namespaces define a.example.com.
apiVersion: v1
kind: Namespace
metadata:
  name: istio-system
  labels: {mesh: main}
---
apiVersion: v1
kind: Namespace
metadata:
  name: shop
  labels: {mesh: main}
---
apiVersion: v1
kind: Namespace
metadata:
  name: pay
  labels: {mesh: main}
---
apiVersion: v1
kind: Namespace
metadata:
  name: edge
  labels: {mesh: main}
---
apiVersion: v1
kind: Namespace
metadata:
  name: border
  labels: {mesh: main}
---
apiVersion: v1
kind: Namespace
metadata: {name: lab}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: istio, namespace: istio-system}
data: {mesh: 'discoverySelectors: [{matchLabels: {mesh: main}}]

    defaultServiceExportTo: [shop, pay, edge]

    '}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: istiod, namespace: istio-system}
spec:
  replicas: 0
  selector:
    matchLabels: {app: istiod, istio.io/rev: default}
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
        - {name: PILOT_FILTER_GATEWAY_CLUSTER_CONFIG, value: 'true'}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: istio-canary, namespace: istio-system}
data: {mesh: 'discoverySelectors: [{matchLabels: {mesh: main}}]

    defaultServiceExportTo: [shop, pay, edge]

    '}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: istiod-canary, namespace: istio-system}
spec:
  replicas: 0
  selector:
    matchLabels: {app: istiod, istio.io/rev: canary}
  template:
    metadata:
      labels: {app: istiod, istio.io/rev: canary}
    spec:
      containers:
      - name: discovery
        image: docker.io/istio/pilot:1.31.0
        args: [discovery]
        env:
        - {name: REVISION, value: canary}
        - {name: PILOT_JWT_ENABLE_REMOTE_JWKS, value: envoy}
        - {name: ENABLE_GATEWAY_API_HTTPROUTE_AUTH, value: 'true'}
---
apiVersion: v1
kind: Pod
metadata:
  name: web
  namespace: shop
  labels: {app: web, security.istio.io/tlsMode: istio}
  annotations: {istio.io/rev: default}
status:
  phase: Running
  podIP: 10.244.0.1
  podIPs:
  - {ip: 10.244.0.1}
  conditions:
  - {type: Ready, status: 'True'}
spec:
  serviceAccountName: web
  containers:
  - name: istio-proxy
    image: docker.io/istio/proxyv2:1.31.0
    args: [proxy, sidecar]
---
apiVersion: v1
kind: Pod
metadata:
  name: db-0
  namespace: shop
  labels: {app: db, security.istio.io/tlsMode: istio}
  annotations: {istio.io/rev: default}
status:
  phase: Running
  podIP: 10.244.0.2
  podIPs:
  - {ip: 10.244.0.2}
  conditions:
  - {type: Ready, status: 'True'}
spec:
  serviceAccountName: db-0
  containers:
  - name: istio-proxy
    image: docker.io/istio/proxyv2:1.31.0
    args: [proxy, sidecar]
---
apiVersion: v1
kind: Pod
metadata:
  name: db-1
  namespace: shop
  labels: {app: db, security.istio.io/tlsMode: istio}
  annotations: {istio.io/rev: default}
status:
  phase: Running
  podIP: 10.244.0.3
  podIPs:
  - {ip: 10.244.0.3}
  conditions:
  - {type: Ready, status: 'True'}
spec:
  serviceAccountName: db-1
  containers:
  - name: istio-proxy
    image: docker.io/istio/proxyv2:1.31.0
    args: [proxy, sidecar]
---
apiVersion: v1
kind: Pod
metadata:
  name: api
  namespace: pay
  labels: {app: api, security.istio.io/tlsMode: istio}
  annotations: {istio.io/rev: default}
status:
  phase: Running
  podIP: 10.244.0.4
  podIPs:
  - {ip: 10.244.0.4}
  conditions:
  - {type: Ready, status: 'True'}
spec:
  serviceAccountName: api
  containers:
  - name: istio-proxy
    image: docker.io/istio/proxyv2:1.31.0
    args: [proxy, sidecar]
---
apiVersion: v1
kind: Pod
metadata:
  name: beta
  namespace: pay
  labels: {app: beta, security.istio.io/tlsMode: istio}
  annotations: {istio.io/rev: canary}
status:
  phase: Running
  podIP: 10.244.0.5
  podIPs:
  - {ip: 10.244.0.5}
  conditions:
  - {type: Ready, status: 'True'}
spec:
  serviceAccountName: beta
  containers:
  - name: istio-proxy
    image: docker.io/istio/proxyv2:1.31.0
    args: [proxy, sidecar]
---
apiVersion: v1
kind: Pod
metadata:
  name: ingress
  namespace: edge
  labels: {istio: ingress}
  annotations: {istio.io/rev: default}
status:
  phase: Running
  podIP: 10.244.0.6
  podIPs:
  - {ip: 10.244.0.6}
  conditions:
  - {type: Ready, status: 'True'}
spec:
  serviceAccountName: ingress
  containers:
  - name: istio-proxy
    image: docker.io/istio/proxyv2:1.31.0
    args: [proxy, router]
---
apiVersion: v1
kind: Pod
metadata:
  name: eastwest
  namespace: edge
  labels: {istio: eastwest}
  annotations: {istio.io/rev: canary}
status:
  phase: Running
  podIP: 10.244.0.7
  podIPs:
  - {ip: 10.244.0.7}
  conditions:
  - {type: Ready, status: 'True'}
spec:
  serviceAccountName: eastwest
  containers:
  - name: istio-proxy
    image: docker.io/istio/proxyv2:1.31.0
    args: [proxy, router]
---
apiVersion: v1
kind: Pod
metadata:
  name: outer
  namespace: border
  labels: {istio: outer}
  annotations: {istio.io/rev: default}
status:
  phase: Running
  podIP: 10.244.0.8
  podIPs:
  - {ip: 10.244.0.8}
  conditions:
  - {type: Ready, status: 'True'}
spec:
  serviceAccountName: outer
  containers:
  - name: istio-proxy
    image: docker.io/istio/proxyv2:1.31.0
    args: [proxy, router]
---
apiVersion: v1
kind: Service
metadata: {name: web, namespace: shop}
spec:
  clusterIP: 10.96.0.1
  selector: {app: web}
  ports:
  - {name: http, port: 8080, targetPort: 8080}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata:
  name: web-0
  namespace: shop
  labels: {kubernetes.io/service-name: web}
addressType: IPv4
endpoints:
- addresses: [10.244.0.1]
  conditions: {ready: true}
  targetRef: {kind: Pod, name: web, namespace: shop}
ports:
- {name: http, port: 8080, protocol: TCP}
---
apiVersion: v1
kind: Service
metadata: {name: db, namespace: shop}
spec:
  clusterIP: None
  selector: {app: db}
  ports:
  - {name: tcp, port: 5432, targetPort: 5432}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata:
  name: db-0
  namespace: shop
  labels: {kubernetes.io/service-name: db}
addressType: IPv4
endpoints:
- addresses: [10.244.0.2]
  conditions: {ready: true}
  targetRef: {kind: Pod, name: db-0, namespace: shop}
- addresses: [10.244.0.3]
  conditions: {ready: true}
  targetRef: {kind: Pod, name: db-1, namespace: shop}
ports:
- {name: tcp, port: 5432, protocol: TCP}
---
apiVersion: v1
kind: Service
metadata: {name: api, namespace: pay}
spec:
  clusterIP: 10.96.0.3
  selector: {app: api}
  ports:
  - {name: http, port: 8080, targetPort: 8080}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata:
  name: api-0
  namespace: pay
  labels: {kubernetes.io/service-name: api}
addressType: IPv4
endpoints:
- addresses: [10.244.0.4]
  conditions: {ready: true}
  targetRef: {kind: Pod, name: api, namespace: pay}
ports:
- {name: http, port: 8080, protocol: TCP}
---
apiVersion: v1
kind: Service
metadata:
  name: hidden
  namespace: pay
  annotations: {networking.istio.io/exportTo: '~'}
spec:
  clusterIP: 10.96.0.4
  selector: {app: api}
  ports:
  - {name: http, port: 9000, targetPort: 9000}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata:
  name: hidden-0
  namespace: pay
  labels: {kubernetes.io/service-name: hidden}
addressType: IPv4
endpoints:
- addresses: [10.244.0.4]
  conditions: {ready: true}
  targetRef: {kind: Pod, name: api, namespace: pay}
ports:
- {name: http, port: 9000, protocol: TCP}
---
apiVersion: networking.istio.io/v1
kind: ServiceEntry
metadata: {name: partners, namespace: shop, creationTimestamp: '2026-01-01T00:00:00Z'}
spec:
  hosts: [a.example.com, b.example.com]
  ports:
  - {name: main, number: 80, protocol: HTTP}
  resolution: DNS
---
apiVersion: networking.istio.io/v1
kind: ServiceEntry
metadata: {name: partner, namespace: pay, creationTimestamp: '2026-01-02T00:00:00Z'}
spec:
  hosts: [a.example.com]
  ports:
  - {name: main, number: 80, protocol: HTTP}
  resolution: DNS
---
apiVersion: networking.istio.io/v1
kind: ServiceEntry
metadata: {name: syslog, namespace: shop, creationTimestamp: '2026-01-01T00:00:00Z'}
spec:
  hosts: [log.example.com]
  ports:
  - {name: main, number: 514, protocol: UDP}
  resolution: DNS
  exportTo: [border]
  addresses: [192.0.2.1]
---
apiVersion: v1
kind: Service
metadata:
  name: exported
  namespace: pay
  annotations: {networking.istio.io/exportTo: '*'}
spec:
  clusterIP: 10.96.0.5
  selector: {app: beta}
  ports:
  - {name: http, port: 8080, targetPort: 8080}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata:
  name: exported-0
  namespace: pay
  labels: {kubernetes.io/service-name: exported}
addressType: IPv4
endpoints:
- addresses: [10.244.0.5]
  conditions: {ready: true}
  targetRef: {kind: Pod, name: beta, namespace: pay}
ports:
- {name: http, port: 8080, protocol: TCP}
---
apiVersion: networking.istio.io/v1
kind: Gateway
metadata:
  name: eastwest
  namespace: edge
  labels: {istio.io/rev: canary}
spec:
  selector: {istio: eastwest}
  servers:
  - hosts: ['*.local']
    port: {name: tls, number: 15443, protocol: TLS}
    tls: {mode: AUTO_PASSTHROUGH}
---
apiVersion: networking.istio.io/v1
kind: Gateway
metadata: {name: outer, namespace: border}
spec:
  selector: {istio: outer}
  servers:
  - hosts: ['*.local']
    port: {name: tls, number: 15443, protocol: TLS}
    tls: {mode: AUTO_PASSTHROUGH}
---
apiVersion: networking.istio.io/v1
kind: Gateway
metadata: {name: public, namespace: edge}
spec:
  selector: {istio: ingress}
  servers:
  - hosts: [shop.example.com]
    port: {name: http, number: 80, protocol: HTTP}
---
apiVersion: networking.istio.io/v1
kind: Gateway
metadata: {name: status, namespace: edge}
spec:
  selector: {istio: eastwest}
  servers:
  - hosts: [status.example.com]
    port: {name: http, number: 80, protocol: HTTP}
---
apiVersion: networking.istio.io/v1
kind: VirtualService
metadata:
  name: storefront
  namespace: shop
  labels: {istio.io/rev: default}
spec:
  hosts: [shop.example.com]
  gateways: [edge/public]
  http:
  - route:
    - destination: {host: web.shop.svc.cluster.local}
---
apiVersion: networking.istio.io/v1
kind: VirtualService
metadata: {name: internal, namespace: pay}
spec:
  hosts: [api.pay.svc.cluster.local]
  exportTo: [.]
  http:
  - route:
    - destination: {host: hidden.pay.svc.cluster.local}
---
apiVersion: networking.istio.io/v1
kind: DestinationRule
metadata: {name: all, namespace: shop}
spec:
  host: '*.shop.svc.cluster.local'
  trafficPolicy:
    connectionPool:
      tcp: {maxConnections: 10}
---
apiVersion: networking.istio.io/v1
kind: DestinationRule
metadata: {name: web, namespace: shop}
spec:
  host: web
  trafficPolicy:
    connectionPool:
      tcp: {maxConnections: 20}
---
apiVersion: security.istio.io/v1
kind: PeerAuthentication
metadata: {name: first, namespace: pay, creationTimestamp: '2026-01-01T00:00:00Z'}
spec:
  mtls: {mode: PERMISSIVE}
---
apiVersion: security.istio.io/v1
kind: PeerAuthentication
metadata: {name: second, namespace: pay, creationTimestamp: '2026-01-02T00:00:00Z'}
spec:
  mtls: {mode: PERMISSIVE}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: exported, namespace: pay}
spec:
  parentRefs:
  - {group: '', kind: Service, name: exported}
  rules:
  - matches:
    - path: {type: PathPrefix, value: /}
    backendRefs:
    - {group: '', kind: Service, name: spare, port: 8080, weight: 1}
---
apiVersion: v1
kind: Service
metadata: {name: spare, namespace: pay}
spec:
  clusterIP: 10.96.0.6
  selector: {app: none}
  ports:
  - {name: http, port: 8080, targetPort: 8080}
