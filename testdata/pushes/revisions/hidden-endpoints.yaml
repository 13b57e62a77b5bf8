# A route refers to this Service, which is exported to no namespace.
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata:
  name: hidden-0
  namespace: shop
  labels: {kubernetes.io/service-name: hidden}
addressType: IPv4
endpoints:
- addresses: [10.244.0.2]
  conditions: {ready: true}
  targetRef: {kind: Pod, name: db-0, namespace: shop}
ports:
- {name: http, port: 9000, protocol: TCP}
