apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata:
  labels:
    istio.io/waypoint-for: service
    mesh-audit/ambient-migration: "true"
  name: waypoint
  namespace: billing
spec:
  gatewayClassName: istio-waypoint
  listeners:
  - name: mesh
    port: 15008
    protocol: HBONE
---
apiVersion: security.istio.io/v1
kind: AuthorizationPolicy
metadata:
  annotations:
    mesh-audit/copy-of: billing/invoices
  labels:
    mesh-audit/ambient-migration: "true"
  name: invoices-at-invoices
  namespace: billing
spec:
  rules:
  - to:
    - operation:
        methods:
        - GET
  targetRefs:
  - group: ""
    kind: Service
    name: invoices
---
apiVersion: security.istio.io/v1
kind: AuthorizationPolicy
metadata:
  labels:
    mesh-audit/ambient-migration: "true"
  name: invoices-allow-waypoint
  namespace: billing
spec:
  action: ALLOW
  rules:
  - from:
    - source:
        principals:
        - cluster.local/ns/billing/sa/waypoint
  selector:
    matchLabels:
      app: invoices
