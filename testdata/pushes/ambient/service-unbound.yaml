# A Service leaves its waypoint. istiod resends its unchanged workloads with it.
apiVersion: v1
kind: Service
metadata:
  labels: {istio.io/use-waypoint: none}
  name: app-0
  namespace: team-0
spec:
  clusterIP: 10.97.0.2
  clusterIPs: [10.97.0.2]
  ports:
  - {name: http, port: 80, protocol: TCP, targetPort: 8080}
  selector: {app: app-0}
  type: ClusterIP
status:
  loadBalancer: {}
