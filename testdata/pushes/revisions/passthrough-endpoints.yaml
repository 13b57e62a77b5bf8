# An AUTO_PASSTHROUGH gateway has a second load assignment for this Service.
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata:
  name: api-0
  namespace: pay
  labels: {kubernetes.io/service-name: api}
addressType: IPv4
endpoints:
- addresses: [10.244.0.4]
  conditions: {ready: true}
  targetRef: {kind: Pod, name: api, namespace: pay}
ports:
- {name: http, port: 8081, protocol: TCP}
