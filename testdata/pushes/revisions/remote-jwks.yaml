# In the canary revision, proxies fetch keys, so any such policy resends the clusters of gateways.
apiVersion: security.istio.io/v1
kind: RequestAuthentication
metadata: {name: none, namespace: edge}
spec: {}
