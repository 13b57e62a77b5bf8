# The only port of the gateway Service has no name.
apiVersion: v1
kind: Namespace
metadata: {name: shop, labels: {istio-injection: enabled}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web, namespace: shop}
spec: {selector: {matchLabels: {app: web}}, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: app, image: app}]}}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: cart, namespace: shop}
spec: {selector: {matchLabels: {app: cart}}, template: {metadata: {labels: {app: cart, version: v1}}, spec: {containers: [{name: app, image: app, ports: [{name: api, containerPort: 8080}]}]}}}
---
apiVersion: v1
kind: Service
metadata: {name: cart, namespace: shop}
spec: {selector: {app: cart}, ports: [{name: http, port: 80}]}
---
apiVersion: v1
kind: Namespace
metadata: {name: edge, labels: {}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: gw, namespace: edge}
spec: {selector: {matchLabels: {app: gw}}, template: {metadata: {labels: {app: gw, sidecar.istio.io/inject: "true"}, annotations: {inject.istio.io/templates: gateway}}, spec: {containers: [{name: istio-proxy, image: auto}]}}}
---
apiVersion: v1
kind: Service
metadata: {name: gw, namespace: edge}
spec: {selector: {app: gw}, ports: [{port: 80, targetPort: 8080}], type: LoadBalancer}
---
apiVersion: networking.istio.io/v1
kind: Gateway
metadata: {name: gw, namespace: edge}
spec: {selector: {app: gw}, servers: [{port: {name: http, number: 80, protocol: HTTP}, hosts: ["*"]}, {port: {name: https-shop.example.com, number: 443, protocol: HTTPS}, tls: {mode: SIMPLE, credentialName: c}, hosts: ["*"]}]}
---
apiVersion: networking.istio.io/v1
kind: VirtualService
metadata: {name: pub, namespace: shop}
spec: {hosts: [shop.example.com], gateways: [edge/gw], http: [{route: [{destination: {host: cart}}]}]}
