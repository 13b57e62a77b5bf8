# appProtocol repeats the protocol that the port's name selects.
apiVersion: v1
kind: Service
metadata: {name: web, namespace: shop}
spec:
  clusterIP: 10.96.0.1
  selector: {app: web}
  ports:
  - {name: http, port: 8080, targetPort: 8080, appProtocol: http}
