# Without rules, the policy denies the requests from shop/web.
apiVersion: security.istio.io/v1
kind: AuthorizationPolicy
metadata: {name: deny, namespace: billing}
spec: {}
