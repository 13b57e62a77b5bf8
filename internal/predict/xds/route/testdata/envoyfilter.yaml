# Patches of route configurations, virtual hosts and routes.
apiVersion: networking.istio.io/v1alpha3
kind: EnvoyFilter
metadata: {name: routes, namespace: istio-system, creationTimestamp: "2024-03-01T08:00:00Z"}
spec:
  configPatches:
  - applyTo: ROUTE_CONFIGURATION
    match: {context: SIDECAR_OUTBOUND, routeConfiguration: {portNumber: 9090}}
    patch: {operation: MERGE, value: {request_headers_to_remove: [x-drop]}}
  - applyTo: VIRTUAL_HOST
    match: {context: SIDECAR_OUTBOUND, routeConfiguration: {name: "80"}}
    patch:
      operation: ADD
      value:
        name: added
        domains: [added.example.com]
        routes: [{match: {prefix: /}, redirect: {host_redirect: b.com}}]
  - applyTo: VIRTUAL_HOST
    match: {context: ANY, routeConfiguration: {vhost: {name: "c1.c.svc.cluster.local:80"}}}
    patch: {operation: REMOVE}
  - applyTo: VIRTUAL_HOST
    match: {context: SIDECAR_OUTBOUND, routeConfiguration: {vhost: {domainName: web.a}}}
    patch: {operation: MERGE, value: {domains: [merged.example.com], retry_policy: {retry_on: 5xx}}}
  - applyTo: HTTP_ROUTE
    match: {context: SIDECAR_OUTBOUND, routeConfiguration: {vhost: {name: "web.b.svc.cluster.local:80", route: {name: default}}}}
    patch: {operation: MERGE, value: {route: {timeout: 7s, cluster: elsewhere}}}
  - applyTo: HTTP_ROUTE
    match: {context: SIDECAR_OUTBOUND, routeConfiguration: {vhost: {name: "multi.a.svc.cluster.local:80", route: {action: ROUTE}}}}
    patch: {operation: INSERT_FIRST, value: {name: ahead, match: {path: /ahead}, direct_response: {status: 403}}}
  - applyTo: HTTP_ROUTE
    match: {context: SIDECAR_OUTBOUND, routeConfiguration: {vhost: {name: "multi.a.svc.cluster.local:8080"}}}
    patch: {operation: REMOVE}
  - applyTo: HTTP_ROUTE
    match: {context: SIDECAR_OUTBOUND, routeConfiguration: {vhost: {name: allow_any}}}
    patch: {operation: INSERT_BEFORE, value: {match: {prefix: /x}, route: {cluster_header: x-cluster}}}
  - applyTo: HTTP_ROUTE
    match: {context: GATEWAY}
    patch: {operation: REMOVE}
