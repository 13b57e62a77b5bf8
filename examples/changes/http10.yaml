apiVersion: networking.istio.io/v1beta1
kind: ProxyConfig
metadata: {name: default, namespace: shop}
spec:
  environmentVariables: {ISTIO_META_HTTP10: "1"}
