# mTLS modes and every attribute of policies.
apiVersion: v1
kind: ConfigMap
metadata:
  name: istio
  namespace: istio-system
  creationTimestamp: '2024-03-01T08:00:00Z'
data:
  mesh: |
    rootNamespace: istio-system
    trustDomain: cluster.local
    defaultProviders:
      metrics: [prometheus]
    trustDomain: old.example
    trustDomainAliases: [new.example, cluster.local]
    meshMTLS: {minProtocolVersion: TLSV1_3, cipherSuites: [ECDHE-RSA-AES256-GCM-SHA384]}
    extensionProviders:
    - name: ext-http
      envoyExtAuthzHttp:
        service: ledger.pay.svc.cluster.local
        port: 80
        pathPrefix: /check
        includeRequestHeadersInCheck: [x-a, "x-b*", "*-c"]
        includeAdditionalHeadersInCheck: {k: v, a: b}
        headersToUpstreamOnAllow: [u]
        includeRequestBodyInCheck: {maxRequestBytes: 100, allowPartialMessage: true}
        statusOnError: "503"
    - name: ext-grpc
      envoyExtAuthzGrpc:
        service: pay/ledger.pay.svc.cluster.local
        port: 443
        failOpen: true
        timeout: 1s
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: istiod
  namespace: istio-system
  creationTimestamp: '2024-03-01T08:00:00Z'
  labels: {app: istiod, istio.io/rev: default}
spec:
  replicas: 1
  selector: {matchLabels: {app: istiod}}
  template:
    metadata:
      labels: {app: istiod, istio.io/rev: default}
    spec:
      containers:
      - name: discovery
        image: docker.io/istio/pilot:1.31.0
        args: [discovery]
        env:
        - {name: REVISION, value: default}
---
apiVersion: v1
kind: Service
metadata:
  name: auto
  namespace: shop
  creationTimestamp: '2024-03-01T08:03:00Z'
spec:
  type: ClusterIP
  clusterIP: '10.96.0.30'
  clusterIPs: ['10.96.0.30']
  ports:
  - {name: any, port: 1000, targetPort: 1000}
  selector: {app: web}
---
apiVersion: security.istio.io/v1
kind: PeerAuthentication
metadata:
  name: default
  namespace: istio-system
  creationTimestamp: '2024-03-01T08:01:00Z'
spec:
  mtls: {mode: STRICT}
---
apiVersion: security.istio.io/v1
kind: PeerAuthentication
metadata:
  name: default
  namespace: pay
  creationTimestamp: '2024-03-01T08:01:00Z'
spec:
  mtls: {mode: DISABLE}
---
apiVersion: security.istio.io/v1
kind: PeerAuthentication
metadata:
  name: web
  namespace: shop
  creationTimestamp: '2024-03-01T08:01:00Z'
spec:
  selector: {matchLabels: {app: web}}
  portLevelMtls: {8080: {mode: DISABLE}, 9090: {mode: PERMISSIVE}, 1111: {mode: DISABLE}}
---
apiVersion: security.istio.io/v1
kind: AuthorizationPolicy
metadata:
  name: audit
  namespace: istio-system
  creationTimestamp: '2024-03-01T08:01:00Z'
spec:
  action: AUDIT
  rules:
  - to: [{operation: {methods: [GET, "P*"], notPaths: [/healthz, "/a/{*}/b"], hosts: [a.example, "*.b"], ports: ["8080"], notPorts: ["99"]}}]
---
apiVersion: security.istio.io/v1
kind: AuthorizationPolicy
metadata:
  name: deny
  namespace: shop
  creationTimestamp: '2024-03-01T08:01:00Z'
spec:
  action: DENY
  rules:
  - from: [{source: {principals: [cluster.local/ns/a/sa/b, "*", "old.example/ns/a/sa/*"], notNamespaces: [x, "y*"], ipBlocks: [10.0.0.0/8, 1.2.3.4], remoteIpBlocks: ["::1"], requestPrincipals: ["iss/sub", "*", "*/s", "i/*", "a*", "*b"]}}, {source: {serviceAccounts: [sa, ns/sb]}}]
    when:
    - {key: "request.headers[x]", values: [a, "b*", "*"]}
    - {key: "request.auth.claims[a][b]", values: [x, "y*"], notValues: [z]}
    - {key: source.namespace, values: [q]}
    - {key: destination.ip, values: [10.1.1.1]}
    - {key: destination.port, notValues: ["80"]}
    - {key: connection.sni, values: ["*.x", yy]}
    - {key: request.auth.audiences, values: [a, b]}
    - {key: request.auth.presenter, values: [p]}
    - {key: "experimental.envoy.filters.a.b[c]", values: ["[v]", w]}
  - to: [{operation: {ports: ["7000"]}}]
---
apiVersion: security.istio.io/v1
kind: AuthorizationPolicy
metadata:
  name: allow
  namespace: shop
  creationTimestamp: '2024-03-01T08:02:00Z'
spec:
  selector: {matchLabels: {app: web}}
  rules:
  - from: [{source: {namespaces: [shop]}}]
  - to: [{operation: {paths: [/x]}}]
  - {}
---
apiVersion: security.istio.io/v1
kind: AuthorizationPolicy
metadata:
  name: nothing
  namespace: shop
  creationTimestamp: '2024-03-01T08:03:00Z'
spec:
  {}
---
apiVersion: security.istio.io/v1
kind: AuthorizationPolicy
metadata:
  name: trial
  namespace: shop
  creationTimestamp: '2024-03-01T08:04:00Z'
  annotations: {istio.io/dry-run: 'true'}
spec:
  rules:
  - to: [{operation: {ports: ["80"]}}]
---
apiVersion: security.istio.io/v1
kind: AuthorizationPolicy
metadata:
  name: custom
  namespace: shop
  creationTimestamp: '2024-03-01T08:05:00Z'
spec:
  action: CUSTOM
  provider: {name: ext-http}
  rules:
  - to: [{operation: {paths: [/admin]}}]
---
apiVersion: security.istio.io/v1
kind: AuthorizationPolicy
metadata:
  name: custom
  namespace: pay
  creationTimestamp: '2024-03-01T08:05:00Z'
spec:
  action: CUSTOM
  provider: {name: ext-grpc}
  rules:
  - to: [{operation: {ports: ["8080"]}}]
---
apiVersion: security.istio.io/v1
kind: AuthorizationPolicy
metadata:
  name: custom2
  namespace: pay
  creationTimestamp: '2024-03-01T08:06:00Z'
spec:
  action: CUSTOM
  provider: {name: ext-grpc}
  rules:
  - to: [{operation: {ports: ["8081"]}}]
---
apiVersion: security.istio.io/v1
kind: RequestAuthentication
metadata:
  name: jwt
  namespace: istio-system
  creationTimestamp: '2024-03-01T08:01:00Z'
spec:
  jwtRules:
  - {issuer: z.example, jwks: "{\"keys\":[{\"e\":\"AQAB\",\"kid\":\"k\",\"kty\":\"RSA\",\"n\":\"xAE7eB6qugXyCAG3yhh7pkDkT65pHymX-P7KfIupjf59vsdo91bSP9C8H07pSAGQO1MV_xFj9VswgsCg4R6otmg5PV2He95lZdHtOcU5DXIg_pbhLdKXbi66GlVeK6ABZOUW3WYtnNHD-91gVuoeJT_DwtGGcp4ignkgXfkiEm4sw-4sfb4qdt5oLbyVpmW6x9cfa7vs2WTfURiCrBoUqgBo_-4WTiULmmHSGZHOjzwa8WtrtOQGsAFjIbno85jp6MnGGGZPYZbDAa_b3y5u-YpW7ypZrvD8BgtKVjgtQgZhLAGezMt0ua3DRrWnKqTZ0BJ_EyxOGuHJrLsn00fnMQ\"}]}", audiences: [a, b], forwardOriginalToken: true, outputPayloadToHeader: h, fromHeaders: [{name: x, prefix: "B "}], fromParams: [t], fromCookies: [c], outputClaimToHeaders: [{header: x-c, claim: sub}]}
---
apiVersion: security.istio.io/v1
kind: RequestAuthentication
metadata:
  name: jwt
  namespace: shop
  creationTimestamp: '2024-03-01T08:01:00Z'
spec:
  selector: {matchLabels: {app: web}}
  jwtRules:
  - {issuer: a.example, jwks: "{\"keys\":[{\"e\":\"AQAB\",\"kid\":\"k\",\"kty\":\"RSA\",\"n\":\"xAE7eB6qugXyCAG3yhh7pkDkT65pHymX-P7KfIupjf59vsdo91bSP9C8H07pSAGQO1MV_xFj9VswgsCg4R6otmg5PV2He95lZdHtOcU5DXIg_pbhLdKXbi66GlVeK6ABZOUW3WYtnNHD-91gVuoeJT_DwtGGcp4ignkgXfkiEm4sw-4sfb4qdt5oLbyVpmW6x9cfa7vs2WTfURiCrBoUqgBo_-4WTiULmmHSGZHOjzwa8WtrtOQGsAFjIbno85jp6MnGGGZPYZbDAa_b3y5u-YpW7ypZrvD8BgtKVjgtQgZhLAGezMt0ua3DRrWnKqTZ0BJ_EyxOGuHJrLsn00fnMQ\"}]}"}
