# What other checkers took for mistakes, and is right (the issues of kiali/kiali are named).
# On top of the mesh of lint's pages nothing may be found.

# 10188: hosts, methods and namespaces of policies are patterns.
apiVersion: security.istio.io/v1
kind: AuthorizationPolicy
metadata: {name: patterns, namespace: shop}
spec:
  selector: {matchLabels: {app: cart}}
  rules:
  - from: [{source: {namespaces: ["sho*", "ed*"]}}]
    to: [{operation: {hosts: ["*.example.com"], methods: ["GE*"]}}]
---
# 10188: automatic mutual TLS needs no PeerAuthentication beside the rule.
apiVersion: networking.istio.io/v1
kind: DestinationRule
metadata: {name: mesh, namespace: istio-system}
spec:
  host: "*.local"
  trafficPolicy: {tls: {mode: ISTIO_MUTUAL}}
---
# 10189: matching RequestAuthentications are merged.
apiVersion: security.istio.io/v1
kind: RequestAuthentication
metadata: {name: one, namespace: shop}
spec: {jwtRules: [{issuer: one.example, jwks: '{"keys": [{"kty": "oct", "k": "YQ"}]}'}]}
---
apiVersion: security.istio.io/v1
kind: RequestAuthentication
metadata: {name: two, namespace: shop}
spec: {jwtRules: [{issuer: two.example, jwks: '{"keys": [{"kty": "oct", "k": "YQ"}]}'}]}
---
# 10189: a wildcard rule defines subsets, too; 4218: one that no route uses may be empty.
apiVersion: networking.istio.io/v1
kind: DestinationRule
metadata: {name: versions, namespace: shop}
spec:
  host: "*.shop.svc.cluster.local"
  subsets: [{name: v1, labels: {version: v1}}, {name: canary, labels: {version: canary}}]
---
# 7287: the Gateway is in another namespace.
apiVersion: networking.istio.io/v1
kind: VirtualService
metadata: {name: cart, namespace: shop}
spec:
  hosts: [cart.example.com, cart]
  gateways: [edge/web, mesh]
  http:
  - match: [{uri: {prefix: /items}}]
    delegate: {name: items, namespace: shop}
  - route: [{destination: {host: cart, subset: v1}}]
---
apiVersion: networking.istio.io/v1
kind: VirtualService
metadata: {name: items, namespace: shop}
spec:
  http:
  - route: [{destination: {host: cart}}]
---
# 10189, 4049: a machine outside, found by labels: no addresses, and a rule for its host.
apiVersion: networking.istio.io/v1
kind: ServiceEntry
metadata: {name: machine, namespace: shop}
spec:
  hosts: [machine.shop.internal]
  location: MESH_INTERNAL
  resolution: STATIC
  ports: [{name: http, number: 9080, protocol: HTTP}]
  workloadSelector: {labels: {app: machine}}
---
apiVersion: networking.istio.io/v1
kind: WorkloadEntry
metadata: {name: machine, namespace: shop}
spec: {address: 192.0.2.10, labels: {app: machine}, serviceAccount: default}
---
apiVersion: networking.istio.io/v1
kind: DestinationRule
metadata: {name: machine, namespace: shop}
spec:
  host: machine.shop.internal
  trafficPolicy: {tls: {mode: ISTIO_MUTUAL}}
---
# 2918: TLS opened by the proxy, with everything exported to its own namespace only.
apiVersion: networking.istio.io/v1
kind: ServiceEntry
metadata: {name: search, namespace: shop}
spec:
  hosts: [search.example.net]
  exportTo: ["."]
  location: MESH_EXTERNAL
  resolution: DNS
  ports: [{name: http, number: 80, protocol: HTTP, targetPort: 443}]
---
apiVersion: networking.istio.io/v1
kind: DestinationRule
metadata: {name: search, namespace: shop}
spec:
  host: search.example.net
  exportTo: ["."]
  subsets: [{name: tls, trafficPolicy: {tls: {mode: SIMPLE}}}]
---
apiVersion: networking.istio.io/v1
kind: VirtualService
metadata: {name: search, namespace: shop}
spec:
  hosts: [search.example.net]
  exportTo: ["."]
  http:
  - route: [{destination: {host: search.example.net, subset: tls}}]
---
# 1804, 8174: host names that only look alike.
apiVersion: networking.istio.io/v1
kind: Gateway
metadata: {name: names, namespace: edge}
spec:
  selector: {istio: ingress}
  servers:
  - port: {name: https, number: 443, protocol: HTTPS}
    tls: {mode: SIMPLE, credentialName: site}
    hosts: [api.dev.example.org, api-dev.example.org, "*.example.org", "*.dev.example.org"]
---
# 10188: protocols of Kubernetes' own, and a grant that is not the first of its list.
apiVersion: v1
kind: Service
metadata: {name: stream, namespace: shop}
spec:
  selector: {app: cart}
  ports:
  - {name: calls, port: 9000, appProtocol: kubernetes.io/h2c}
  - {name: socket, port: 9001, appProtocol: kubernetes.io/ws}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: public, namespace: edge}
spec:
  gatewayClassName: istio
  listeners: [{name: http, port: 8000, protocol: HTTP}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: stream, namespace: edge}
spec:
  parentRefs: [{name: public}]
  rules: [{backendRefs: [{name: stream, namespace: shop, port: 9001}]}]
---
apiVersion: gateway.networking.k8s.io/v1beta1
kind: ReferenceGrant
metadata: {name: edge, namespace: shop}
spec:
  from:
  - {group: gateway.networking.k8s.io, kind: GRPCRoute, namespace: office}
  - {group: gateway.networking.k8s.io, kind: HTTPRoute, namespace: edge}
  to:
  - {group: "", kind: Service, name: other}
  - {group: "", kind: Service, name: stream}
---
# 5310: one default Sidecar for all, another one for a namespace.
apiVersion: networking.istio.io/v1
kind: Sidecar
metadata: {name: default, namespace: istio-system}
spec: {egress: [{hosts: ["./*", "istio-system/*"]}]}
---
apiVersion: networking.istio.io/v1
kind: Sidecar
metadata: {name: default, namespace: shop}
spec: {egress: [{hosts: ["./*", "istio-system/*", "edge/*"]}]}
