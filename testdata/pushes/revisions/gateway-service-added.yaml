# A filtered gateway has no cluster for its own Service, but receives the push as one of the Service's pods.
apiVersion: v1
kind: Service
metadata: {name: ingress, namespace: edge}
spec:
  clusterIP: 10.96.7.7
  selector: {istio: ingress}
  ports:
  - {name: http, port: 80, targetPort: 8080}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata:
  name: ingress-0
  namespace: edge
  labels: {kubernetes.io/service-name: ingress}
addressType: IPv4
ports:
- {name: http, port: 8080, protocol: TCP}
endpoints:
- addresses: [10.244.0.6]
  conditions: {ready: true}
  targetRef: {kind: Pod, name: ingress, namespace: edge}
