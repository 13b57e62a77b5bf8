# CUSTOM policies whose providers cannot be used.
apiVersion: v1
kind: ConfigMap
metadata:
  name: istio
  namespace: istio-system
  creationTimestamp: '2024-03-01T08:00:00Z'
data:
  mesh: |
    rootNamespace: istio-system
    trustDomain: cluster.local
    defaultProviders:
      metrics: [prometheus]
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: istiod
  namespace: istio-system
  creationTimestamp: '2024-03-01T08:00:00Z'
  labels: {app: istiod, istio.io/rev: default}
spec:
  replicas: 1
  selector: {matchLabels: {app: istiod}}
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
---
apiVersion: security.istio.io/v1
kind: AuthorizationPolicy
metadata:
  name: custom
  namespace: shop
  creationTimestamp: '2024-03-01T08:05:00Z'
spec:
  action: CUSTOM
  provider: {name: nobody}
  rules:
  - to: [{operation: {paths: [/admin]}}]
---
apiVersion: security.istio.io/v1
kind: AuthorizationPolicy
metadata:
  name: a
  namespace: pay
  creationTimestamp: '2024-03-01T08:05:00Z'
spec:
  action: CUSTOM
  provider: {name: a}
  rules:
  - to: [{operation: {ports: ["80"]}}]
---
apiVersion: security.istio.io/v1
kind: AuthorizationPolicy
metadata:
  name: b
  namespace: pay
  creationTimestamp: '2024-03-01T08:06:00Z'
spec:
  action: CUSTOM
  provider: {name: b}
  rules:
  - to: [{operation: {paths: [/admin]}}]
