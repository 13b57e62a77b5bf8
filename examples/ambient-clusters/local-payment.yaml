apiVersion: v1
kind: Service
metadata:
  name: payment
  namespace: shop
spec:
  selector: {app: payment}
  ports:
  - {name: http, port: 80, targetPort: 8080}
