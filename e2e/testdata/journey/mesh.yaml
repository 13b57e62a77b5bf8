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
# An HTTP policy makes this server the last to move to ambient mode. It calls nothing itself.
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
  - to:
    - operation:
        ports: ["9000"]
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
apiVersion: v1
kind: Namespace
metadata:
  name: reports
  labels: {istio-injection: enabled}
