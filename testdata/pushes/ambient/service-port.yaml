# The Service's own waypoint is rebuilt, and the other receives all its endpoints.
apiVersion: v1
kind: Service
metadata: {name: app-0, namespace: team-0}
spec:
  clusterIP: 10.97.0.2
  clusterIPs: [10.97.0.2]
  ports:
  - {name: http, port: 80, protocol: TCP, targetPort: 8080}
  - {name: tcp, port: 9000, protocol: TCP, targetPort: 9000}
  selector: {app: app-0}
  type: ClusterIP
status:
  loadBalancer: {}
