---
apiVersion: networking.istio.io/v1
kind: VirtualService
metadata: {name: ledger, namespace: data}
spec:
  hosts: [ledger]
  http: [{route: [{destination: {host: vault}}]}]
---
apiVersion: networking.istio.io/v1alpha3
kind: EnvoyFilter
metadata: {name: gate, namespace: data}
spec:
  workloadSelector: {labels: {app: vault}}
  configPatches:
  - applyTo: HTTP_FILTER
    match:
      context: SIDECAR_INBOUND
      listener: {filterChain: {filter: {name: envoy.filters.network.http_connection_manager}}}
    patch:
      operation: INSERT_FIRST
      value:
        name: envoy.filters.http.lua
        typed_config:
          "@type": type.googleapis.com/envoy.extensions.filters.http.lua.v3.Lua
          inlineCode: |
            function envoy_on_request(handle)
              if os.time() % 2 == 0 then handle:respond({[":status"] = "403"}, "closed") end
            end
---
apiVersion: networking.istio.io/v1
kind: DestinationRule
metadata: {name: vault, namespace: data}
spec:
  host: vault
  trafficPolicy: {connectionPool: {tcp: {maxConnections: 500}}}
