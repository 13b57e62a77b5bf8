# A subset of the base's service.
apiVersion: networking.istio.io/v1
kind: DestinationRule
metadata: {name: web, namespace: web, creationTimestamp: '2024-03-01T08:00:00Z'}
spec:
  host: web
  subsets:
  - name: v1
    labels: {version: v1}
