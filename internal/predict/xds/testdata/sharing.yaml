# A small mesh with much in it that a key could forget (TestEveryPodField).
apiVersion: v1
kind: ConfigMap
metadata: {name: istio, namespace: istio-system}
data:
  mesh: |
    accessLogFile: /dev/stdout
    enableTracing: true
    extensionProviders:
    - name: otel
      opentelemetry: {service: collector.shop.svc.cluster.local, port: 4317, serviceAttributeEnrichment: OTEL_SEMANTIC_CONVENTIONS}
    - name: datadog
      datadog: {service: collector.shop.svc.cluster.local, port: 4317}
    localityLbSetting: {enabled: true}
---
apiVersion: v1
kind: Namespace
metadata: {name: shop, labels: {istio-injection: enabled}}
---
apiVersion: v1
kind: Namespace
metadata: {name: bank, labels: {istio-injection: enabled}}
---
apiVersion: v1
kind: Node
metadata: {name: n1, labels: {topology.kubernetes.io/region: r1, topology.kubernetes.io/zone: z1}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web, namespace: shop}
spec:
  replicas: 2
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web, version: v1}}
    spec: {containers: [{name: c, image: x, ports: [{containerPort: 8080}]}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: ledger, namespace: bank}
spec:
  replicas: 2
  selector: {matchLabels: {app: ledger}}
  template:
    metadata: {labels: {app: ledger}}
    spec: {containers: [{name: c, image: x}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: gateway, namespace: bank}
spec:
  replicas: 2
  selector: {matchLabels: {app: gateway}}
  template:
    metadata:
      annotations: {inject.istio.io/templates: gateway}
      labels: {app: gateway, istio: gateway, sidecar.istio.io/inject: "true"}
    spec: {containers: [{name: istio-proxy, image: auto}]}
---
apiVersion: v1
kind: Service
metadata: {name: gateway, namespace: bank}
spec: {selector: {app: gateway}, ports: [{name: http, port: 80, targetPort: 8080}, {name: https, port: 443, targetPort: 8443}]}
---
apiVersion: v1
kind: Service
metadata: {name: web, namespace: shop}
spec: {selector: {app: web}, internalTrafficPolicy: Local, ports: [{name: http, port: 80, targetPort: 8080}]}
---
apiVersion: v1
kind: Service
metadata: {name: collector, namespace: shop}
spec: {selector: {app: web}, ports: [{name: grpc, port: 4317, targetPort: 8080}]}
---
apiVersion: v1
kind: Service
metadata: {name: ledger, namespace: bank}
spec: {selector: {app: ledger}, ports: [{name: tcp-db, port: 3306}, {name: auto, port: 9000}]}
---
apiVersion: v1
kind: Service
metadata: {name: peers, namespace: bank}
spec: {clusterIP: None, selector: {app: ledger}, ports: [{name: tcp-peer, port: 7000}]}
---
apiVersion: networking.istio.io/v1
kind: ServiceEntry
metadata: {name: pay, namespace: bank}
spec:
  hosts: [api.pay.example]
  resolution: DNS
  ports: [{number: 443, name: https, protocol: HTTPS}, {number: 80, name: http, protocol: HTTP}]
---
apiVersion: networking.istio.io/v1
kind: DestinationRule
metadata: {name: pay, namespace: bank}
spec: {host: api.pay.example, trafficPolicy: {tls: {mode: SIMPLE}, loadBalancer: {localityLbSetting: {failoverPriority: [topology.istio.io/network, version]}}, outlierDetection: {consecutive5xxErrors: 3}}}
---
apiVersion: networking.istio.io/v1
kind: DestinationRule
metadata: {name: web, namespace: shop}
spec: {host: web.shop.svc.cluster.local, trafficPolicy: {loadBalancer: {localityLbSetting: {distribute: [{from: r1/*, to: {r1/*: 100}}]}}, outlierDetection: {}}, subsets: [{name: v1, labels: {version: v1}}]}
---
apiVersion: networking.istio.io/v1
kind: Gateway
metadata: {name: front, namespace: bank}
spec:
  selector: {istio: gateway}
  servers:
  - {port: {number: 80, name: http, protocol: HTTP}, hosts: ["*"]}
  - {port: {number: 443, name: https, protocol: HTTPS}, hosts: [web.example], tls: {mode: SIMPLE, credentialName: web}}
---
apiVersion: networking.istio.io/v1
kind: VirtualService
metadata: {name: web, namespace: bank}
spec:
  hosts: [web.example]
  gateways: [front, mesh]
  http:
  - match: [{sourceLabels: {version: v1}}]
    route: [{destination: {host: web.shop.svc.cluster.local, subset: v1}}]
  - route: [{destination: {host: web.shop.svc.cluster.local}}]
---
apiVersion: telemetry.istio.io/v1
kind: Telemetry
metadata: {name: mesh, namespace: istio-system}
spec: {tracing: [{providers: [{name: otel}], customTags: {node: {environment: {name: NODE}}}}]}
---
apiVersion: telemetry.istio.io/v1
kind: Telemetry
metadata: {name: bank, namespace: bank}
spec: {tracing: [{providers: [{name: datadog}]}], accessLogging: [{match: {mode: SERVER}, filter: {expression: response.code >= 400}}]}
---
apiVersion: security.istio.io/v1
kind: AuthorizationPolicy
metadata: {name: web, namespace: shop}
spec: {rules: [{from: [{source: {principals: ["*/ns/bank/sa/default"], namespaces: [bank]}}], to: [{operation: {paths: [/api/*]}}]}]}
---
apiVersion: security.istio.io/v1
kind: RequestAuthentication
metadata: {name: web, namespace: bank}
spec: {selector: {matchLabels: {app: gateway}}, jwtRules: [{issuer: a.example, jwksUri: "https://a.example/keys"}]}
---
apiVersion: networking.istio.io/v1alpha3
kind: EnvoyFilter
metadata: {name: marked, namespace: istio-system}
spec:
  configPatches:
  - applyTo: CLUSTER
    match: {proxy: {metadata: {MARK: "true"}, proxyVersion: '^1\.31.*'}, cluster: {service: ledger.bank.svc.cluster.local}}
    patch: {operation: MERGE, value: {connect_timeout: 0.123456789s}}
  - applyTo: HTTP_FILTER
    match: {context: SIDECAR_INBOUND, proxy: {metadata: {MARK: "true"}}}
    patch: {operation: INSERT_FIRST, value: {name: marked}}
---
apiVersion: extensions.istio.io/v1alpha1
kind: WasmPlugin
metadata: {name: plug, namespace: shop}
spec: {selector: {matchLabels: {version: v1}}, url: oci://hub.example/plug}
