# No istiod has the revision of this mesh-wide policy.
apiVersion: security.istio.io/v1
kind: AuthorizationPolicy
metadata:
  name: deny
  namespace: istio-system
  labels: {istio.io/rev: other}
spec: {}
