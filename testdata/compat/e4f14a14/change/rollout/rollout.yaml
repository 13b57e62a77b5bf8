apiVersion: argoproj.io/v1alpha1
kind: Rollout
metadata: {name: cart, namespace: shop}
spec:
  replicas: 1
  selector: {matchLabels: {app: cart}}
  template: {metadata: {labels: {app: cart, gate: server}}, spec: {containers: [{name: app, image: "example/cart:1", ports: [{containerPort: 8080}]}]}}
