# Network west has two gateways for HBONE and one for Istio mutual TLS, and an endpoint for each protocol.
# istiod stores gateways by their UID.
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
        - {name: AMBIENT_ENABLE_MULTI_NETWORK, value: "true"}
        - {name: AMBIENT_ENABLE_MULTI_NETWORK_INGRESS, value: "true"}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: istio, namespace: istio-system}
data:
  mesh: |
    serviceScopeConfigs:
    - {namespaceSelector: {matchLabels: {team: shop}}, servicesSelector: {matchLabels: {istio.io/global: "true"}}, scope: GLOBAL}
---
{apiVersion: v1, kind: Namespace, metadata: {name: istio-system, labels: {topology.istio.io/network: east}}}
---
{apiVersion: v1, kind: Namespace, metadata: {name: shop, labels: {team: shop}}}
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
  name: ingress-0
  namespace: istio-system
  labels: {istio: ingressgateway}
spec:
  serviceAccountName: default
  containers: [{name: istio-proxy, image: istio/proxyv2, args: [proxy, router], env: [{name: ISTIO_META_NETWORK, value: east}]}]
status: {phase: Running, podIP: 10.0.0.3, podIPs: [{ip: 10.0.0.3}], conditions: [{type: Ready, status: "True"}]}
---
apiVersion: v1
kind: Pod
metadata:
  name: web-0
  namespace: shop
  labels: {app: web, security.istio.io/tlsMode: istio}
spec:
  serviceAccountName: default
  containers: [{name: istio-proxy, image: istio/proxyv2, args: [proxy, sidecar], env: [{name: ISTIO_META_NETWORK, value: east}]}]
status: {phase: Running, podIP: 10.0.0.4, podIPs: [{ip: 10.0.0.4}], conditions: [{type: Ready, status: "True"}]}
---
apiVersion: v1
kind: Service
metadata: {name: pay, namespace: shop, labels: {istio.io/global: "true"}}
spec:
  clusterIP: 10.96.0.6
  selector: {app: pay}
  ports: [{name: http, port: 80, targetPort: 80}]
---
apiVersion: networking.istio.io/v1
kind: WorkloadEntry
metadata: {name: with-sidecar, namespace: shop, labels: {app: pay, security.istio.io/tlsMode: istio}}
spec:
  address: 10.9.0.1
  network: west
  serviceAccount: pay
---
apiVersion: networking.istio.io/v1
kind: WorkloadEntry
metadata: {name: with-tunnel, namespace: shop, labels: {app: pay, security.istio.io/tlsMode: disabled, networking.istio.io/tunnel: http}}
spec:
  address: 10.9.0.2
  network: west
  serviceAccount: pay
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: west-old, namespace: istio-system, uid: west-old, creationTimestamp: "2020-01-01T00:00:00Z", labels: {topology.istio.io/network: west}}
spec:
  gatewayClassName: istio-remote
  addresses: [{type: IPAddress, value: 203.0.113.1}]
  listeners: [{name: mesh, port: 15008, protocol: HBONE}]
status: {addresses: [{type: IPAddress, value: 203.0.113.1}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: west-new, namespace: istio-system, uid: west-new, creationTimestamp: "2021-01-01T00:00:00Z", labels: {topology.istio.io/network: west}}
spec:
  gatewayClassName: istio-remote
  addresses: [{type: IPAddress, value: 203.0.113.20}]
  listeners: [{name: mesh, port: 15008, protocol: HBONE}]
status: {addresses: [{type: IPAddress, value: 203.0.113.20}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: west-sidecars, namespace: istio-system, uid: west-sidecars, creationTimestamp: "2022-01-01T00:00:00Z", labels: {topology.istio.io/network: west}}
spec:
  gatewayClassName: istio-remote
  addresses: [{type: IPAddress, value: 203.0.113.3}]
  listeners: [{name: tls, port: 15443, protocol: TLS, tls: {mode: Passthrough}}]
status: {addresses: [{type: IPAddress, value: 203.0.113.3}]}
