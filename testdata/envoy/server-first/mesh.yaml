# The server greets first on every port. A TLS host shares port 587, an HTTP host shares port 2525, and no host shares port 25.
apiVersion: v1
kind: Namespace
metadata: {name: istio-system}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: istio, namespace: istio-system}
data: {mesh: "{}"}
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
kind: Namespace
metadata: {name: infra}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: agent, namespace: infra}
spec:
  selector:
    matchLabels: {app: agent}
  template:
    metadata:
      labels: {app: agent}
    spec:
      containers:
      - name: app
        image: registry.example.com/agent
        ports: [{containerPort: 25}, {containerPort: 587}, {containerPort: 2525}]
---
apiVersion: v1
kind: Service
metadata: {name: visible, namespace: infra}
spec:
  selector: {app: agent}
  ports:
  - {name: tcp-smtp, port: 25}
  - {name: tcp-submission, port: 587}
  - {name: tcp-relay, port: 2525}
---
apiVersion: v1
kind: Service
metadata:
  name: hidden
  namespace: infra
  annotations: {networking.istio.io/exportTo: .}
spec:
  clusterIP: None
  selector: {app: agent}
  ports:
  - {name: tcp-smtp, port: 25}
  - {name: tcp-submission, port: 587}
  - {name: tcp-relay, port: 2525}
---
apiVersion: networking.istio.io/v1
kind: ServiceEntry
metadata: {name: mail, namespace: shop}
spec:
  hosts: [mail.example.com]
  resolution: DNS
  ports:
  - {name: main, number: 587, protocol: TLS}
---
apiVersion: networking.istio.io/v1
kind: ServiceEntry
metadata: {name: admin, namespace: shop}
spec:
  hosts: [admin.example.com]
  resolution: DNS
  ports:
  - {name: main, number: 2525, protocol: HTTP}
