# The Services that suggest hides have exportTo ".". Their pods have no proxy.
apiVersion: v1
kind: Namespace
metadata: {name: istio-system}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: istio, namespace: istio-system}
data: {mesh: "{}"}
---
apiVersion: security.istio.io/v1
kind: PeerAuthentication
metadata: {name: default, namespace: istio-system}
spec:
  mtls: {mode: STRICT}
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
  selector:
    matchLabels: {app: web}
  template:
    metadata:
      labels: {app: web}
    spec:
      containers:
      - {name: app, image: registry.example.com/web}
---
apiVersion: v1
kind: Service
metadata: {name: web, namespace: shop}
spec:
  selector: {app: web}
  ports:
  - {name: http, port: 80}
---
apiVersion: v1
kind: Namespace
metadata: {name: infra}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: agent, namespace: infra}
spec:
  replicas: 4
  selector:
    matchLabels: {app: agent}
  template:
    metadata:
      labels: {app: agent}
    spec:
      containers:
      - name: app
        image: registry.example.com/agent
        ports: [{containerPort: 4194}, {containerPort: 9100}, {containerPort: 9101}, {containerPort: 10250}, {containerPort: 10255}]
---
# It stays visible, so port 9100 keeps its HTTP listener. Port 9101 loses its listener.
apiVersion: v1
kind: Service
metadata: {name: visible, namespace: infra}
spec:
  selector: {app: agent}
  ports:
  - {name: http, port: 9100}
---
apiVersion: v1
kind: Service
metadata:
  name: exporter
  namespace: infra
  annotations: {networking.istio.io/exportTo: .}
spec:
  clusterIP: None
  selector: {app: agent}
  ports:
  - {name: http, port: 9100}
  - {name: http-admin, port: 9101}
---
apiVersion: v1
kind: Service
metadata:
  name: kubelet
  namespace: infra
  annotations: {networking.istio.io/exportTo: .}
spec:
  clusterIP: None
  selector: {app: agent}
  ports:
  - {name: cadvisor, port: 4194}
  - {name: https, port: 10250}
  - {name: tcp, port: 10255}
---
apiVersion: v1
kind: Service
metadata:
  name: old-kubelet
  namespace: infra
  annotations: {networking.istio.io/exportTo: .}
spec:
  clusterIP: None
  selector: {app: agent}
  ports:
  - {name: tcp, port: 10255}
