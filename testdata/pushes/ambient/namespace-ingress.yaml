# The label of a Namespace applies to its Services, although they do not change.
apiVersion: v1
kind: Namespace
metadata:
  labels:
    istio.io/dataplane-mode: ambient
    istio.io/use-waypoint: waypoint
    istio.io/ingress-use-waypoint: "true"
    kubernetes.io/metadata.name: team-0
  name: team-0
spec: {}
