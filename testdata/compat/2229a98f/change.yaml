apiVersion: v1
kind: Namespace
metadata: {name: shop, labels: {istio-injection: enabled}}
---
apiVersion: v1
kind: Service
metadata: {name: cart, namespace: shop}
spec: {selector: {app: cart}, ports: [{name: http, port: 80, targetPort: 8080}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: cart, namespace: shop}
spec:
  selector: {matchLabels: {app: cart}}
  template:
    metadata: {labels: {app: cart}}
    spec:
      containers:
      - {name: app, image: 'cart:1', readinessProbe: {httpGet: {port: 8080, path: /ready/PLANTED-old-p3y8Ws2Mq7Xc}}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web, namespace: shop}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      containers:
      - {name: app, image: 'web:1', ports: [{containerPort: 8080}], env: [{name: API, value: 'http://cart.shop'}]}
---
apiVersion: networking.istio.io/v1
kind: VirtualService
metadata: {name: cart, namespace: shop}
spec:
  hosts: [cart]
  http:
  - match: [{headers: {x-routing-key: {exact: preview-42}}}, {uri: {prefix: /hooks/PLANTED-old-x4Zt9Lw2Vb8N}}]
    route: [{destination: {host: cart, subset: preview-42}}]
  - match: [{headers: {x-routing-key: {regex: preview-42|preview-43}}}]
    headers:
      request: {set: {x-cdn-origin: PLANTED-old-phrase}}
      response: {set: {set-cookie: 'ab=variant-b2; SameSite=Lax'}}
    route: [{destination: {host: cart}}]
  - match: [{headers: {x-routing-key: {regex: preview-42|preview-43}}}]
    directResponse: {status: 200}
  - match: [{uri: {prefix: /hooks/PLANTED-old-x4Zt9Lw2Vb8N}}]
    rewrite: {uri: /in/PLANTED-old-c5Kd3Hs6Jf1R}
    route: [{destination: {host: cart}}]
  - route: [{destination: {host: cart}}]
---
apiVersion: security.istio.io/v1
kind: AuthorizationPolicy
metadata: {name: cart, namespace: shop}
spec:
  selector: {matchLabels: {app: cart}}
  rules:
  - when: [{key: 'request.headers[x-cdn-origin]', values: [PLANTED-old-phrase]}]
  - to: [{operation: {paths: ['/in/PLANTED-old-c5Kd3Hs6Jf1R*']}}]
---
apiVersion: v1
kind: ConfigMap
metadata: {name: istio, namespace: istio-system}
data:
  mesh: |
    defaultProviders: {tracing: [traces]}
    defaultConfig:
      tracing: {custom_tags: {token: {literal: {value: PLANTED-old-tag}}}}
    extensionProviders:
    - name: traces
      opentelemetry:
        service: cart.shop.svc.cluster.local
        port: 80
        http:
          path: /v1/PLANTED-old-n9Lf6Gd1Kt5E
          headers: [{name: x-team, value: PLANTED-old-42}]
