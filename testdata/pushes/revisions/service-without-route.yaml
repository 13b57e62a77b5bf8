# No route of the filtered gateway refers to this Service.
apiVersion: v1
kind: Service
metadata: {name: api, namespace: pay}
spec:
  clusterIP: 10.96.0.3
  selector: {app: api}
  ports:
  - {name: http, port: 8080, targetPort: 8080, appProtocol: http2}
