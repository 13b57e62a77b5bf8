apiVersion: install.istio.io/v1alpha1
kind: IstioOperator
metadata: {name: istio, namespace: istio-system}
spec:
  profile: ambient
  tag: 1.31.0
  components: {ztunnel: {enabled: false}}
  values: {global: {proxy: {excludeOutboundPorts: '80'}}}
---
apiVersion: v1
kind: Namespace
metadata:
  name: shop
  labels: {istio-injection: enabled}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web, namespace: shop}
spec:
  replicas: 1
  selector:
    matchLabels: {app: web}
  template:
    metadata:
      labels: {app: web}
    spec:
      serviceAccountName: web
      containers:
      - name: main
        image: registry.example/web:1
        ports:
        - {containerPort: 8080}
        env:
        - {name: BACKEND, value: 'http://cart.shop:80'}
---
apiVersion: v1
kind: Service
metadata: {name: web, namespace: shop}
spec:
  selector: {app: web}
  ports:
  - {name: http, port: 80, targetPort: 8080}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: cart, namespace: shop}
spec:
  replicas: 1
  selector:
    matchLabels: {app: cart}
  template:
    metadata:
      labels: {app: cart}
    spec:
      serviceAccountName: cart
      containers:
      - name: main
        image: registry.example/cart:1
        ports:
        - {containerPort: 8080}
---
apiVersion: v1
kind: Service
metadata: {name: cart, namespace: shop, labels: {app: cart}}
spec:
  selector: {app: cart}
  ports:
  - {name: http, port: 80, targetPort: 8080}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata: {name: cart, namespace: shop}
spec:
  selector: {matchLabels: {app: cart}}
  endpoints:
  - port: http
    relabelings: [{action: keep, sourceLabels: [__meta_kubernetes_pod_name], regex: 'cart.*'}]
---
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: ztunnel, namespace: istio-system}
spec:
  selector: {matchLabels: {app: ztunnel}}
  template:
    metadata:
      labels: {app: ztunnel, sidecar.istio.io/inject: 'false', istio.io/dataplane-mode: none}
    spec:
      serviceAccountName: ztunnel
      containers:
      - name: istio-proxy
        image: registry.example/istio/ztunnel:1.31.0
        env:
        - {name: ISTIO_META_CLUSTER_ID, value: Kubernetes}
        - {name: XDS_ADDRESS, value: 'istiod.istio-system.svc:15012'}
