# A route refers to this Service, which is exported to no namespace.
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata:
  name: hidden-0
  namespace: pay
  labels: {kubernetes.io/service-name: hidden}
addressType: IPv4
endpoints:
- addresses: [10.244.0.4]
  conditions: {ready: true}
  targetRef: {kind: Pod, name: api, namespace: pay}
ports:
- {name: http, port: 9001, protocol: TCP}
