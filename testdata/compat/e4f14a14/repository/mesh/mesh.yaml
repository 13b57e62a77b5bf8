apiVersion: v1
kind: ConfigMap
metadata: {name: istio, namespace: istio-system}
data:
  mesh: |
    outboundTrafficPolicy: {mode: REGISTRY_ONLY}
    defaultProviders: {tracing: [zipkin]}
    extensionProviders:
    - {name: zipkin, zipkin: {service: zipkin.edge.svc.cluster.local, port: 9411}}
---
apiVersion: v1
kind: Namespace
metadata: {name: shop, labels: {istio-injection: enabled}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web, namespace: shop}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec: {containers: [{name: app, image: web}]}
---
apiVersion: v1
kind: Service
metadata: {name: zipkin, namespace: edge}
spec: {ports: [{name: http, port: 9411}]}
---
apiVersion: v1
kind: Service
metadata: {name: db, namespace: edge}
spec: {ports: [{name: http, port: 8080}]}
---
apiVersion: v1
kind: Service
metadata: {name: search, namespace: edge}
spec: {ports: [{name: http, port: 8081}]}
---
apiVersion: v1
kind: Service
metadata: {name: mail, namespace: edge}
spec: {ports: [{name: http, port: 8082}]}
---
apiVersion: v1
kind: Service
metadata: {name: web, namespace: shop}
spec: {selector: {app: web}, ports: [{name: http, port: 80}]}
