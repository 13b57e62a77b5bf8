apiVersion: flagger.app/v1beta1
kind: Canary
metadata: {name: pay, namespace: shop}
spec:
  targetRef: {apiVersion: apps/v1, kind: Deployment, name: pay}
  service: {port: 80, targetPort: 9090, timeout: 5s}
