# A tracing provider that names the proxy. The judge leaves the name out that the agent gives to its node, so there is no .want.
apiVersion: v1
kind: ConfigMap
metadata:
  name: istio
  namespace: istio-system
data:
  mesh: |
    rootNamespace: istio-system
    defaultProviders:
      tracing: [otel]
    extensionProviders:
    - name: otel
      opentelemetry: {service: ledger.pay.svc.cluster.local, port: 4317}
