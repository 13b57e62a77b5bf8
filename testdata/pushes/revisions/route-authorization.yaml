# In the canary revision of Istio 1.32, a policy can change the routes of gateways.
apiVersion: security.istio.io/v1
kind: AuthorizationPolicy
metadata: {name: deny, namespace: edge}
spec: {}
