# A STRICT port of a PERMISSIVE workload in a STRICT mesh, and a canary waypoint that may not see its ServiceEntry.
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
apiVersion: v1
kind: ConfigMap
metadata: {name: istio, namespace: istio-system}
data:
  mesh: |
    serviceEntryVisibility: {defaultVisibility: NAMESPACE}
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
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: own, namespace: shop}
spec:
  gatewayClassName: istio-waypoint
  listeners: [{name: mesh, port: 15008, protocol: HBONE, allowedRoutes: {namespaces: {from: All}}}]
status: {addresses: [{type: Hostname, value: own.shop.svc.cluster.local}]}
---
apiVersion: v1
kind: Service
metadata: {name: own, namespace: shop}
spec:
  clusterIP: 10.96.0.3
  selector: {gateway.networking.k8s.io/gateway-name: own}
  ports: [{name: mesh, port: 15008, targetPort: 15008}]
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata: {name: own, namespace: shop, labels: {kubernetes.io/service-name: own}}
addressType: IPv4
endpoints: [{addresses: [10.0.0.3], targetRef: {kind: Pod, namespace: shop, name: own-0}}]
ports: [{name: mesh, port: 15008}]
---
apiVersion: v1
kind: Pod
metadata:
  name: own-0
  namespace: shop
  labels: {gateway.networking.k8s.io/gateway-name: own, gateway.istio.io/managed: istio.io-mesh-controller}
spec:
  serviceAccountName: default
  containers: [{name: istio-proxy, image: istio/proxyv2, args: [proxy, waypoint]}]
status: {phase: Running, podIP: 10.0.0.3, podIPs: [{ip: 10.0.0.3}], conditions: [{type: Ready, status: "True"}]}
---
apiVersion: security.istio.io/v1
kind: PeerAuthentication
metadata: {name: default, namespace: istio-system}
spec:
  mtls: {mode: STRICT}
---
apiVersion: security.istio.io/v1
kind: PeerAuthentication
metadata: {name: cart, namespace: shop}
spec:
  selector: {matchLabels: {app: cart}}
  mtls: {mode: PERMISSIVE}
  portLevelMtls: {"80": {mode: STRICT}}
---
apiVersion: networking.istio.io/v1
kind: ServiceEntry
metadata:
  name: rates
  namespace: shop
  labels: {istio.io/use-waypoint: own, istio.io/use-waypoint-canary: waypoint, istio.io/use-waypoint-canary-namespace: infra}
  annotations: {istio.io/use-waypoint-canary-weight: "10"}
spec:
  hosts: [rates.example.com]
  addresses: [10.98.0.1]
  resolution: STATIC
  ports: [{name: http, number: 80, protocol: HTTP}]
  endpoints: [{address: 10.9.0.1}]
