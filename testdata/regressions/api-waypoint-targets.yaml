# Policies that target a waypoint, or a Service that uses it from another namespace.
apiVersion: apps/v1
kind: Deployment
metadata: {name: istiod, namespace: istio-system, labels: {app: istiod}}
spec:
  replicas: 0
  selector: {matchLabels: {app: istiod}}
  template:
    metadata: {labels: {app: istiod}}
    spec:
      containers:
      - name: discovery
        image: istio/pilot:1.32.0
        env:
        - {name: PILOT_ENABLE_AMBIENT, value: "true"}
---
{apiVersion: v1, kind: Namespace, metadata: {name: infra}}
---
{apiVersion: v1, kind: Namespace, metadata: {name: shop, labels: {istio.io/dataplane-mode: ambient}}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: waypoint, namespace: infra}
spec:
  gatewayClassName: istio-waypoint
  listeners: [{name: mesh, port: 15008, protocol: HBONE, allowedRoutes: {namespaces: {from: All}}}]
status: {addresses: [{type: Hostname, value: waypoint.infra.svc.cluster.local}]}
---
apiVersion: v1
kind: Service
metadata: {name: waypoint, namespace: infra}
spec:
  clusterIP: 10.96.0.1
  selector: {gateway.networking.k8s.io/gateway-name: waypoint}
  ports: [{name: mesh, port: 15008, targetPort: 15008}]
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata: {name: waypoint, namespace: infra, labels: {kubernetes.io/service-name: waypoint}}
addressType: IPv4
endpoints: [{addresses: [10.0.0.1], targetRef: {kind: Pod, namespace: infra, name: waypoint-0}}]
ports: [{name: mesh, port: 15008}]
---
apiVersion: v1
kind: Pod
metadata:
  name: waypoint-0
  namespace: infra
  labels: {gateway.networking.k8s.io/gateway-name: waypoint, gateway.istio.io/managed: istio.io-mesh-controller}
spec:
  serviceAccountName: default
  containers: [{name: istio-proxy, image: istio/proxyv2, args: [proxy, waypoint]}]
status: {phase: Running, podIP: 10.0.0.1, podIPs: [{ip: 10.0.0.1}], conditions: [{type: Ready, status: "True"}]}
---
apiVersion: v1
kind: Pod
metadata:
  name: ztunnel-0
  namespace: istio-system
  labels: {app: ztunnel}
spec:
  serviceAccountName: default
  containers: [{name: istio-proxy, image: istio/proxyv2, args: [proxy, ztunnel]}]
status: {phase: Running, podIP: 10.0.0.2, podIPs: [{ip: 10.0.0.2}], conditions: [{type: Ready, status: "True"}]}
---
apiVersion: v1
kind: Pod
metadata:
  name: cart-0
  namespace: shop
  labels: {app: cart}
  annotations: {ambient.istio.io/redirection: enabled}
spec:
  serviceAccountName: default
  containers: [{name: app, image: app}]
status: {phase: Running, podIP: 10.0.0.6, podIPs: [{ip: 10.0.0.6}], conditions: [{type: Ready, status: "True"}]}
---
apiVersion: v1
kind: Service
metadata: {name: cart, namespace: shop, labels: {istio.io/use-waypoint: waypoint, istio.io/use-waypoint-namespace: infra}}
spec:
  clusterIP: 10.96.0.6
  selector: {app: cart}
  ports: [{name: http, port: 80, targetPort: 80}]
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata: {name: cart, namespace: shop, labels: {kubernetes.io/service-name: cart}}
addressType: IPv4
endpoints: [{addresses: [10.0.0.6], targetRef: {kind: Pod, namespace: shop, name: cart-0}}]
ports: [{name: http, port: 80}]
---
apiVersion: telemetry.istio.io/v1
kind: Telemetry
metadata: {name: logs, namespace: infra}
spec:
  targetRef: {group: gateway.networking.k8s.io, kind: Gateway, name: waypoint}
  accessLogging: [{providers: [{name: envoy}]}]
---
apiVersion: telemetry.istio.io/v1
kind: Telemetry
metadata: {name: metrics, namespace: shop}
spec:
  targetRefs: [{kind: Service, name: cart}]
  metrics: [{providers: [{name: prometheus}], overrides: [{match: {metric: REQUEST_SIZE}, disabled: true}]}]
---
apiVersion: security.istio.io/v1
kind: AuthorizationPolicy
metadata: {name: no-admin, namespace: infra}
spec:
  targetRef: {group: gateway.networking.k8s.io, kind: Gateway, name: waypoint}
  action: DENY
  rules: [{to: [{operation: {paths: [/admin]}}]}]
---
apiVersion: security.istio.io/v1
kind: RequestAuthentication
metadata: {name: staff, namespace: infra}
spec:
  targetRef: {group: gateway.networking.k8s.io, kind: Gateway, name: waypoint}
  jwtRules: [{issuer: staff, jwks: '{"keys":[{"kty":"oct","k":"a2V5"}]}'}]
---
apiVersion: security.istio.io/v1
kind: RequestAuthentication
metadata: {name: customers, namespace: shop}
spec:
  targetRefs: [{kind: Service, name: cart}]
  jwtRules: [{issuer: customers, jwks: '{"keys":[{"kty":"oct","k":"a2V5"}]}'}]
---
apiVersion: extensions.istio.io/v1alpha1
kind: WasmPlugin
metadata: {name: for-waypoint, namespace: infra}
spec:
  targetRef: {group: gateway.networking.k8s.io, kind: Gateway, name: waypoint}
  url: file:///waypoint.wasm
---
apiVersion: extensions.istio.io/v1alpha1
kind: WasmPlugin
metadata: {name: for-service, namespace: shop}
spec:
  targetRefs: [{kind: Service, name: cart}]
  url: file:///service.wasm
---
apiVersion: networking.istio.io/v1alpha3
kind: EnvoyFilter
metadata: {name: by-route, namespace: infra}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, name: waypoint}]
  configPatches:
  - applyTo: HTTP_ROUTE
    match: {context: WAYPOINT, waypoint: {portNumber: 80, route: {name: default}}}
    patch: {operation: MERGE, value: {route: {idle_timeout: 30s}}}
  - applyTo: HTTP_FILTER
    match:
      context: WAYPOINT
      waypoint: {filter: {name: envoy.filters.network.http_connection_manager, subFilter: {name: envoy.filters.http.cors}}}
    patch: {operation: REMOVE}
