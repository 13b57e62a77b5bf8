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
      - {name: app, image: 'cart:1'}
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
  - match: [{headers: {x-custom-header: {exact: feedface-7c21-4b90-8e35-d41a6f08b2c7}}}]
    headers: {request: {set: {x-cdn-origin: feedface5e07a3c19b64d2f8e0a17c93, x-gate: PLANTED-old-phrase}}}
    route: [{destination: {host: cart, subset: v2}}]
  - match: [{headers: {x-custom-header: {exact: feedface-7c21-4b90-8e35-d41a6f08b2c7}}}]
    headers: {response: {set: {x-api-key: PLANTED-old-key}}}
    directResponse: {status: 200}
  - match: [{headers: {x-tenant-id: {exact: 123e4567-e89b-12d3-a456-426614174000}}}]
    route: [{destination: {host: cart}}]
  - directResponse: {status: 403}
---
apiVersion: security.istio.io/v1
kind: AuthorizationPolicy
metadata: {name: cart, namespace: shop}
spec:
  selector: {matchLabels: {app: cart}}
  rules:
  - when: [{key: 'request.headers[x-gate]', values: [PLANTED-old-phrase]}]
  - to: [{operation: {methods: [GET]}}]
---
apiVersion: v1
kind: ConfigMap
metadata: {name: istio, namespace: istio-system}
data:
  mesh: |
    extensionProviders:
    - name: authorizer
      envoyExtAuthzHttp:
        service: cart.shop.svc.cluster.local
        port: 80
        includeAdditionalHeadersInCheck: {x-edge-id: feedface-19d4-4e6a-b7f2-03c58a9e61d0}
---
apiVersion: networking.istio.io/v1
kind: ServiceEntry
metadata: {name: maps, namespace: shop}
spec: {hosts: [maps.example], resolution: DNS, ports: [{number: 443, name: tls, protocol: TLS}]}
