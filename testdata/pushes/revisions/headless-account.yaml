# A headless Service loses the only endpoint with a service account.
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata:
  name: db-0
  namespace: shop
  labels: {kubernetes.io/service-name: db}
addressType: IPv4
endpoints:
- addresses: [10.244.0.2]
  conditions: {ready: true}
  targetRef: {kind: Pod, name: db-0, namespace: shop}
ports:
- {name: tcp, port: 5432, protocol: TCP}
