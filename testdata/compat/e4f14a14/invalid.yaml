apiVersion: security.istio.io/v1
kind: AuthorizationPolicy
metadata: {name: invalid, namespace: shop}
spec: {action: SOMETIMES}
