# Both namespaces follow the tag stable. The gateway chart deploys the pods in edge.
apiVersion: v1
kind: Namespace
metadata:
  name: edge
  labels: {istio.io/rev: stable}
---
apiVersion: v1
kind: Namespace
metadata:
  name: shop
  labels: {istio.io/rev: stable}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web, namespace: shop}
spec:
  replicas: 2
  selector:
    matchLabels: {app: web}
  template:
    metadata:
      labels: {app: web}
    spec:
      serviceAccountName: web
      containers:
      - {name: app, image: 'example.com/web:1'}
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
  selector:
    matchLabels: {app: cart}
  template:
    metadata:
      labels: {app: cart}
    spec:
      serviceAccountName: cart
      containers:
      - {name: app, image: 'example.com/cart:1'}
---
apiVersion: v1
kind: Service
metadata: {name: cart, namespace: shop}
spec:
  selector: {app: cart}
  ports:
  - {name: http, port: 80, targetPort: 8080}
---
apiVersion: security.istio.io/v1
kind: PeerAuthentication
metadata: {name: default, namespace: shop}
spec:
  mtls: {mode: STRICT}
---
apiVersion: networking.istio.io/v1
kind: Gateway
metadata: {name: ingress, namespace: edge}
spec:
  selector: {istio: ingress}
  servers:
  - hosts: [shop.example.com]
    port: {name: http, number: 80, protocol: HTTP}
---
apiVersion: networking.istio.io/v1
kind: VirtualService
metadata: {name: storefront, namespace: shop}
spec:
  hosts: [shop.example.com]
  gateways: [edge/ingress]
  http:
  - route:
    - destination: {host: web.shop.svc.cluster.local}
---
# Without DNS proxying, these two hosts share one listener, and orders gets all of its connections.
apiVersion: networking.istio.io/v1
kind: ServiceEntry
metadata: {name: orders, namespace: shop}
spec:
  hosts: [orders.db.example]
  resolution: DNS
  ports:
  - {name: tcp, number: 5432, protocol: TCP}
---
apiVersion: networking.istio.io/v1
kind: ServiceEntry
metadata: {name: users, namespace: shop}
spec:
  hosts: [users.db.example]
  resolution: DNS
  ports:
  - {name: tcp, number: 5432, protocol: TCP}
