# A more specific DestinationRule applies to one of the matching services.
apiVersion: networking.istio.io/v1
kind: DestinationRule
metadata: {name: all, namespace: shop}
spec:
  host: '*.shop.svc.cluster.local'
  trafficPolicy:
    connectionPool:
      tcp: {maxConnections: 1000}
