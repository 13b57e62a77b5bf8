# With PILOT_UNIFIED_SIDECAR_SCOPE=false, an older VirtualService wins over the HTTPRoute in the client's namespace.
apiVersion: apps/v1
kind: Deployment
metadata: {name: istiod, namespace: istio-system, labels: {app: istiod}}
spec:
  replicas: 0
  selector: {matchLabels: {app: istiod}}
  template:
    metadata: {labels: {app: istiod}}
    spec:
      containers:
      - name: discovery
        image: istio/pilot:1.32.0
        env:
        - {name: PILOT_UNIFIED_SIDECAR_SCOPE, value: "false"}
---
{apiVersion: v1, kind: Namespace, metadata: {name: front}}
---
{apiVersion: v1, kind: Namespace, metadata: {name: shop}}
---
apiVersion: v1
kind: Pod
metadata:
  name: web-0
  namespace: front
  labels: {app: web, security.istio.io/tlsMode: istio}
spec:
  serviceAccountName: default
  containers: [{name: istio-proxy, image: istio/proxyv2, args: [proxy, sidecar]}]
status: {phase: Running, podIP: 10.0.0.4, podIPs: [{ip: 10.0.0.4}], conditions: [{type: Ready, status: "True"}]}
---
apiVersion: v1
kind: Service
metadata: {name: cart, namespace: shop}
spec:
  clusterIP: 10.96.0.6
  ports: [{name: http, port: 80, targetPort: 80}]
---
apiVersion: networking.istio.io/v1
kind: VirtualService
metadata: {name: cart, namespace: shop, creationTimestamp: "2020-01-01T00:00:00Z"}
spec:
  hosts: [cart]
  http: [{redirect: {uri: /moved}}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: cart, namespace: front, creationTimestamp: "2021-01-01T00:00:00Z"}
spec:
  parentRefs: [{group: "", kind: Service, name: cart, namespace: shop}]
  rules: [{backendRefs: [{group: "", kind: Service, name: cart, namespace: shop, port: 80, weight: 1}]}]
