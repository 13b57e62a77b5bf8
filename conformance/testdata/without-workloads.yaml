apiVersion: v1
kind: ConfigMap
metadata: {name: istio, namespace: istio-system}
data:
  mesh: "{outboundTrafficPolicy: {mode: REGISTRY_ONLY}, accessLogFile: /dev/stdout}"
---
apiVersion: security.istio.io/v1
kind: PeerAuthentication
metadata: {name: default, namespace: billing}
spec: {mtls: {mode: STRICT}}
---
apiVersion: v1
kind: Service
metadata: {name: ledger, namespace: billing}
spec:
  selector: {app: ledger}
  ports: [{name: http, port: 8080}, {name: tcp, port: 5432}]
---
apiVersion: networking.istio.io/v1
kind: ServiceEntry
metadata: {name: cards, namespace: billing}
spec:
  hosts: [api.cards.example]
  exportTo: [".", audit]
  resolution: DNS
  ports: [{number: 443, name: tls, protocol: TLS}]
---
apiVersion: networking.istio.io/v1
kind: DestinationRule
metadata: {name: ledger, namespace: billing}
spec:
  host: ledger
  subsets: [{name: v1, labels: {version: v1}}]
---
apiVersion: networking.istio.io/v1
kind: DestinationRule
metadata: {name: batch, namespace: billing}
spec:
  host: api.cards.example
  workloadSelector: {matchLabels: {role: batch}}
  trafficPolicy: {connectionPool: {tcp: {maxConnections: 5}}}
---
apiVersion: networking.istio.io/v1
kind: VirtualService
metadata: {name: ledger, namespace: billing}
spec:
  hosts: [ledger]
  http: [{timeout: 3s, route: [{destination: {host: ledger, subset: v1, port: {number: 8080}}}]}]
---
apiVersion: networking.istio.io/v1
kind: Sidecar
metadata: {name: default, namespace: shop}
spec:
  egress: [{hosts: ["./*"]}]
---
apiVersion: networking.istio.io/v1
kind: Sidecar
metadata: {name: web, namespace: shop}
spec:
  workloadSelector: {labels: {app: web}}
  egress:
  - port: {number: 8080, name: http, protocol: HTTP}
    hosts: ["billing/*"]
