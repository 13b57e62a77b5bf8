apiVersion: install.istio.io/v1alpha1
kind: IstioOperator
metadata: {name: mesh, namespace: istio-system}
spec: {profile: ambient, tag: 1.31.0}
---
apiVersion: security.istio.io/v1
kind: PeerAuthentication
metadata: {name: default, namespace: istio-system}
spec:
  mtls: {mode: STRICT}
---
apiVersion: security.istio.io/v1
kind: AuthorizationPolicy
metadata: {name: invoices, namespace: billing}
spec:
  selector:
    matchLabels: {app: invoices}
  rules:
  - to:
    - operation:
        methods: [GET]
---
apiVersion: v1
kind: Namespace
metadata:
  name: shop
  labels: {istio-injection: enabled}
---
apiVersion: v1
kind: Namespace
metadata:
  name: billing
  labels: {istio-injection: enabled}
---
apiVersion: v1
kind: Namespace
metadata:
  name: ledger
  labels: {istio-injection: enabled}
---
apiVersion: v1
kind: Namespace
metadata:
  name: stock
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
  - {name: http, port: 80}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: invoices, namespace: billing}
spec:
  selector:
    matchLabels: {app: invoices}
  template:
    metadata:
      labels: {app: invoices}
    spec:
      serviceAccountName: invoices
      containers:
      - {name: app, image: 'example.com/invoices:1'}
---
apiVersion: v1
kind: Service
metadata: {name: invoices, namespace: billing}
spec:
  selector: {app: invoices}
  ports:
  - {name: http, port: 80}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: books, namespace: ledger}
spec:
  selector:
    matchLabels: {app: books}
  template:
    metadata:
      labels: {app: books}
    spec:
      serviceAccountName: books
      containers:
      - {name: app, image: 'example.com/books:1'}
---
apiVersion: v1
kind: Service
metadata: {name: books, namespace: ledger}
spec:
  selector: {app: books}
  ports:
  - {name: http, port: 80}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: audit, namespace: stock}
spec:
  selector:
    matchLabels: {app: audit}
  template:
    metadata:
      labels: {app: audit}
    spec:
      serviceAccountName: audit
      containers:
      - {name: app, image: 'example.com/audit:1'}
---
apiVersion: v1
kind: Service
metadata: {name: audit, namespace: stock}
spec:
  selector: {app: audit}
  ports:
  - {name: http, port: 80}
