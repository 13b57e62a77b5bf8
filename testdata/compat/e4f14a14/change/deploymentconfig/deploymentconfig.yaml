apiVersion: apps.openshift.io/v1
kind: DeploymentConfig
metadata: {name: stock, namespace: shop}
spec:
  replicas: 1
  selector: {app: stock}
  template: {metadata: {labels: {app: stock, gate: server}}, spec: {containers: [{name: app, image: "example/stock:1", ports: [{containerPort: 8080}]}]}}
