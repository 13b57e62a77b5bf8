apiVersion: v1
kind: Namespace
metadata: {name: shop, labels: {istio-injection: enabled}}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: istio, namespace: istio-system}
data:
  mesh: |
    pathNormalization: {normalization: DECODE_AND_MERGE_SLASHES}
    extensionProviders:
    - name: sso
      envoyExtAuthzHttp: {service: sso.shop.svc.cluster.local, port: 80, headersToUpstreamOnAllow: [x-user]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web, namespace: shop}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}, annotations: {traffic.sidecar.istio.io/excludeOutboundIPRanges: 192.0.0.0/16, traffic.sidecar.istio.io/includeOutboundPorts: "80"}}
    spec: {serviceAccountName: web, containers: [{name: app, image: app}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: cron, namespace: shop}
spec:
  selector: {matchLabels: {app: cron}}
  template:
    metadata: {labels: {app: cron, sidecar.istio.io/inject: "false"}, annotations: {}}
    spec: {serviceAccountName: cron, containers: [{name: app, image: app}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: legacy, namespace: shop}
spec:
  selector: {matchLabels: {app: legacy}}
  template:
    metadata: {labels: {app: legacy, sidecar.istio.io/inject: "false"}, annotations: {}}
    spec: {serviceAccountName: legacy, containers: [{name: app, image: app, ports: [{containerPort: 8080}, {containerPort: 8081}, {containerPort: 9000}]}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: cart, namespace: shop}
spec:
  selector: {matchLabels: {app: cart}}
  template:
    metadata: {labels: {app: cart}, annotations: {}}
    spec: {serviceAccountName: cart, containers: [{name: app, image: app, ports: [{containerPort: 8080}, {containerPort: 8081}, {containerPort: 9000}]}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: stock, namespace: shop}
spec:
  selector: {matchLabels: {app: stock}}
  template:
    metadata: {labels: {app: stock}, annotations: {}}
    spec: {serviceAccountName: stock, containers: [{name: app, image: app, ports: [{containerPort: 8080}, {containerPort: 8081}, {containerPort: 9000}]}]}
---
apiVersion: v1
kind: Service
metadata: {name: cart, namespace: shop}
spec:
  selector: {app: cart}
  ports: [{name: http, port: 8080}, {name: grpc, port: 8081}, {name: tcp, port: 9000}]
---
apiVersion: v1
kind: Service
metadata: {name: stock, namespace: shop}
spec:
  selector: {app: stock}
  ports: [{name: http, port: 8080}, {name: grpc, port: 8081}, {name: tcp, port: 9000}]
---
apiVersion: v1
kind: Service
metadata: {name: legacy, namespace: shop}
spec:
  selector: {app: legacy}
  ports: [{name: http, port: 8080}, {name: grpc, port: 8081}, {name: tcp, port: 9000}]
---
apiVersion: v1
kind: Service
metadata: {name: sso, namespace: shop}
spec:
  selector: {app: legacy}
  ports: [{name: http, port: 80, targetPort: 8080}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: outer, namespace: shop}
spec:
  selector: {matchLabels: {app: outer}}
  template:
    metadata: {labels: {app: outer}, annotations: {inject.istio.io/templates: gateway, proxy.istio.io/config: "{gatewayTopology: {forwardClientCertDetails: APPEND_FORWARD}}"}}
    spec: {serviceAccountName: outer, containers: [{name: istio-proxy, image: auto}]}
---
apiVersion: v1
kind: Service
metadata: {name: outer, namespace: shop}
spec:
  type: LoadBalancer
  externalTrafficPolicy: Local
  selector: {app: outer}
  ports: [{name: http, port: 80, targetPort: 8000}, {name: https, port: 443, targetPort: 8443}]
---
apiVersion: networking.istio.io/v1
kind: Gateway
metadata: {name: outer, namespace: shop}
spec:
  selector: {app: outer}
  servers:
  - {port: {number: 80, name: http, protocol: HTTP}, hosts: ['*']}
  - {port: {number: 443, name: https, protocol: HTTPS}, hosts: ['*'], tls: {mode: SIMPLE, credentialName: shop}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: inner, namespace: shop}
spec:
  selector: {matchLabels: {app: inner}}
  template:
    metadata: {labels: {app: inner}, annotations: {inject.istio.io/templates: gateway, proxy.istio.io/config: "{gatewayTopology: {proxyProtocol: {}}}"}}
    spec: {serviceAccountName: inner, containers: [{name: istio-proxy, image: auto}]}
---
apiVersion: v1
kind: Service
metadata: {name: inner, namespace: shop}
spec:
  type: LoadBalancer
  externalTrafficPolicy: Local
  selector: {app: inner}
  ports: [{name: http, port: 80, targetPort: 8000}, {name: https, port: 443, targetPort: 8443}]
---
apiVersion: networking.istio.io/v1
kind: Gateway
metadata: {name: inner, namespace: shop}
spec:
  selector: {app: inner}
  servers:
  - {port: {number: 80, name: http, protocol: HTTP}, hosts: ['*']}
  - {port: {number: 443, name: https, protocol: HTTPS}, hosts: ['*'], tls: {mode: SIMPLE, credentialName: shop}}
---
apiVersion: networking.istio.io/v1
kind: ServiceEntry
metadata: {name: api, namespace: shop}
spec:
  hosts: [api.example.org, front.example.org]
  resolution: DNS
  ports: [{name: http, number: 80, protocol: HTTP}]
---
apiVersion: networking.istio.io/v1
kind: ServiceEntry
metadata: {name: alias, namespace: shop}
spec:
  hosts: [alias.example.org]
  resolution: DNS
  endpoints: [{address: cart.shop.svc.cluster.local}]
  ports: [{name: http, number: 80, targetPort: 8080, protocol: HTTP}]
---
apiVersion: networking.istio.io/v1
kind: VirtualService
metadata: {name: outer, namespace: shop}
spec:
  hosts: ['*']
  gateways: [outer]
  http:
  - {match: [{uri: {prefix: /shop.Cart}}], route: [{destination: {host: cart, port: {number: 8081}}}]}
  - {match: [{uri: {prefix: /r0}}], route: [{destination: {host: inner, port: {number: 80}}}], rewrite: {uri: r2}, timeout: 2s}
  - {match: [{uri: {prefix: /r1}}], route: [{destination: {host: legacy, port: {number: 8080}}}], fault: {abort: {httpStatus: 503, percentage: {value: 100}}}}
  - {match: [{uri: {prefix: /r2}}], route: [{destination: {host: api.example.org, port: {number: 80}}}]}
  - {match: [{uri: {prefix: /r3}, headers: {x-request-id: {}}}], route: [{destination: {host: cart, port: {number: 8080}}}]}
  - {match: [{uri: {prefix: /r4}, headers: {x-group: {exact: beta}}}], route: [{destination: {host: inner, port: {number: 80}}}]}
  - {match: [{uri: {prefix: /r5}}], route: [{destination: {host: inner, port: {number: 80}}}], retries: {attempts: 1, perTryTimeout: 2s, retryOn: connect-failure}}
  - {match: [{uri: {prefix: /r6}, headers: {x-request-id: {}}}], route: [{destination: {host: alias.example.org, port: {number: 80}}}]}
  - {match: [{uri: {prefix: /r7}}], route: [{destination: {host: api.example.org, port: {number: 80}}}]}
  - {match: [{uri: {prefix: /r8}}], route: [{destination: {host: api.example.org, port: {number: 80}}}], rewrite: {authority: other.example.com}, headers: {request: {remove: [x-group, authorization]}}}
  - {match: [{uri: {prefix: /r9}}], route: [{destination: {host: cart, port: {number: 8080}}}], rewrite: {uri: /admin}, headers: {request: {set: {x-group: beta}}}}
---
apiVersion: networking.istio.io/v1
kind: VirtualService
metadata: {name: inner, namespace: shop}
spec:
  hosts: ['*']
  gateways: [inner]
  http:
  - {match: [{uri: {prefix: /shop.Cart}}], route: [{destination: {host: cart, port: {number: 8081}}}]}
  - {match: [{uri: {prefix: /r0}}], redirect: {authority: www.example.net, scheme: https, redirectCode: 302}}
  - {match: [{uri: {prefix: /r1}}], directResponse: {status: 302}, headers: {response: {set: {location: 'https://www.example.net/'}}}}
  - {match: [{uri: {prefix: /r2}}], route: [{destination: {host: cart, port: {number: 8080}}}], rewrite: {uri: /}, fault: {delay: {fixedDelay: 3s, percentage: {value: 100}}}, headers: {request: {remove: [x-group, authorization]}}}
  - {match: [{uri: {prefix: /r3}}], route: [{destination: {host: api.example.org, port: {number: 80}}}]}
  - {match: [{uri: {prefix: /r4}, headers: {x-request-id: {}}}], route: [{destination: {host: alias.example.org, port: {number: 80}}}], rewrite: {uri: /r1}}
  - {match: [{uri: {prefix: /r5}}], route: [{destination: {host: cart, port: {number: 8080}}}], headers: {request: {add: {x-group: staff}}}}
  - {match: [{uri: {prefix: /r6}}], route: [{destination: {host: legacy, port: {number: 8080}}}], fault: {delay: {fixedDelay: 3s, percentage: {value: 100}}}, corsPolicy: {allowOrigins: [{exact: 'https://app.example.com'}]}}
  - {match: [{uri: {prefix: /r7}}], route: [{destination: {host: alias.example.org, port: {number: 80}}}], rewrite: {uri: /}, fault: {delay: {fixedDelay: 3s, percentage: {value: 100}}}}
  - {match: [{uri: {prefix: /r8}, method: {exact: GET}}], route: [{destination: {host: cart, port: {number: 8080}}}], headers: {request: {set: {tenant_id: blue, keep-alive: '5'}}}, corsPolicy: {allowOrigins: [{exact: 'https://app.example.com'}]}}
  - {match: [{uri: {prefix: /r9}}], route: [{destination: {host: cart, port: {number: 8080}}}], headers: {request: {set: {tenant_id: blue, keep-alive: '5'}}}}
---
apiVersion: networking.istio.io/v1
kind: VirtualService
metadata: {name: front, namespace: shop}
spec:
  hosts: [front.example.org]
  gateways: [mesh]
  http:
  - {match: [{uri: {prefix: /shop.Cart}}], redirect: {uri: /new}}
  - {match: [{uri: {prefix: /r0}}], route: [{destination: {host: cart, port: {number: 8080}}}], rewrite: {authority: other.example.com}, headers: {request: {remove: [x-group, authorization]}}}
  - {match: [{uri: {prefix: /r1}, headers: {x-envoy-original-path: {}}}], route: [{destination: {host: stock, port: {number: 8080}}}]}
  - {match: [{uri: {prefix: /r2}}], route: [{destination: {host: stock, port: {number: 8080}}}]}
  - {match: [{uri: {prefix: /r3}}], route: [{destination: {host: cart, port: {number: 8080}}}]}
  - {match: [{uri: {prefix: /r4}}], route: [{destination: {host: cart, port: {number: 8080}}}], headers: {request: {add: {x-group: staff}}}}
  - {match: [{uri: {prefix: /r5}}], route: [{destination: {host: cart, port: {number: 8080}}}], rewrite: {uri: /r1}, corsPolicy: {allowOrigins: [{exact: 'https://app.example.com'}]}}
  - {match: [{uri: {prefix: /r6}}], route: [{destination: {host: cart, port: {number: 8080}}}], headers: {request: {set: {tenant_id: blue, keep-alive: '5'}}}}
  - {match: [{uri: {prefix: /r7}}], route: [{destination: {host: cart, port: {number: 8080}}}], headers: {request: {set: {x-group: beta}}}}
  - {match: [{uri: {prefix: /r8}}], route: [{destination: {host: inner, port: {number: 80}}}], retries: {attempts: 1, perTryTimeout: 2s, retryOn: connect-failure}}
  - {match: [{uri: {prefix: /r9}}], route: [{destination: {host: stock, port: {number: 8080}}}], headers: {request: {add: {x-group: staff}}}}
---
apiVersion: networking.istio.io/v1
kind: DestinationRule
metadata: {name: cart, namespace: shop}
spec:
  host: cart
  trafficPolicy: {loadBalancer: {}}
---
apiVersion: networking.istio.io/v1
kind: DestinationRule
metadata: {name: stock, namespace: shop}
spec:
  host: stock
  trafficPolicy: {loadBalancer: {}}
---
apiVersion: networking.istio.io/v1
kind: DestinationRule
metadata: {name: legacy, namespace: shop}
spec:
  host: legacy
  trafficPolicy: {loadBalancer: {}, connectionPool: {http: {h2UpgradePolicy: UPGRADE}}}
---
apiVersion: networking.istio.io/v1
kind: DestinationRule
metadata: {name: inner, namespace: shop}
spec:
  host: inner
  trafficPolicy: {loadBalancer: {}, tls: {mode: DISABLE}, connectionPool: {http: {h2UpgradePolicy: UPGRADE}}, proxyProtocol: {version: V1}}
---
apiVersion: security.istio.io/v1
kind: PeerAuthentication
metadata: {name: default, namespace: shop}
spec:
  mtls: {mode: STRICT}
---
apiVersion: security.istio.io/v1
kind: PeerAuthentication
metadata: {name: stock, namespace: shop}
spec:
  selector: {matchLabels: {app: stock}}
  mtls: {mode: STRICT}
  portLevelMtls: {'9000': {mode: DISABLE}}
---
apiVersion: security.istio.io/v1
kind: RequestAuthentication
metadata: {name: outer, namespace: shop}
spec:
  selector: {matchLabels: {app: outer}}
  jwtRules: [{issuer: 'https://id.example.com', jwks: '{"keys":[{"kty":"oct","alg":"HS256","k":"YSB0ZXN0IGtleSB0aGF0IHByb3RlY3RzIG5vdGhpbmc"}]}', forwardOriginalToken: true}]
---
apiVersion: security.istio.io/v1
kind: RequestAuthentication
metadata: {name: inner, namespace: shop}
spec:
  selector: {matchLabels: {app: inner}}
  jwtRules: [{issuer: 'https://id.example.com', jwks: '{"keys":[{"kty":"oct","alg":"HS256","k":"YSB0ZXN0IGtleSB0aGF0IHByb3RlY3RzIG5vdGhpbmc"}]}', fromHeaders: [{name: authorization}]}]
---
apiVersion: security.istio.io/v1
kind: AuthorizationPolicy
metadata: {name: inner-deny, namespace: shop}
spec:
  selector: {matchLabels: {app: inner}}
  action: DENY
  rules: [{to: [{operation: {paths: [/admin*], ports: ['8000', '8443', '8080']}}]}]
---
apiVersion: security.istio.io/v1
kind: AuthorizationPolicy
metadata: {name: inner, namespace: shop}
spec:
  selector: {matchLabels: {app: inner}}
  rules:
  - to: [{operation: {ports: ['9000', '8081']}}]
  - to: [{operation: {paths: [/r0*, /r1*, /r2*, /shop*]}}]
  - from: [{source: {remoteIpBlocks: [203.0.113.0/24]}}]
  - from: [{source: {remoteIpBlocks: [198.51.100.0/24]}}]
---
apiVersion: security.istio.io/v1
kind: AuthorizationPolicy
metadata: {name: cart-deny, namespace: shop}
spec:
  selector: {matchLabels: {app: cart}}
  action: DENY
  rules: [{to: [{operation: {paths: [/admin*], ports: ['8000', '8443', '8080']}}]}]
---
apiVersion: security.istio.io/v1
kind: AuthorizationPolicy
metadata: {name: cart, namespace: shop}
spec:
  selector: {matchLabels: {app: cart}}
  rules:
  - to: [{operation: {ports: ['9000', '8081']}}]
  - to: [{operation: {paths: [/r0*, /r1*, /r2*, /shop*]}}]
  - when: [{key: 'request.headers[x-group]', values: ['beta']}]
  - when: [{key: 'request.headers[x-forwarded-client-cert]', values: ['*URI=spiffe://cluster.local/ns/shop/sa/web']}]
---
apiVersion: security.istio.io/v1
kind: RequestAuthentication
metadata: {name: stock, namespace: shop}
spec:
  selector: {matchLabels: {app: stock}}
  jwtRules: [{issuer: 'https://id.example.com', jwks: '{"keys":[{"kty":"oct","alg":"HS256","k":"YSB0ZXN0IGtleSB0aGF0IHByb3RlY3RzIG5vdGhpbmc"}]}', outputClaimToHeaders: [{header: x-group, claim: group}], fromHeaders: [{name: authorization}]}]
---
apiVersion: networking.istio.io/v1alpha3
kind: EnvoyFilter
metadata: {name: outer, namespace: shop}
spec:
  workloadSelector: {labels: {app: outer}}
  configPatches:
  - applyTo: NETWORK_FILTER
    match: {listener: {filterChain: {filter: {name: envoy.filters.network.http_connection_manager}}}}
    patch: {operation: MERGE, value: {typed_config: {max_request_headers_kb: 96,
      '@type': type.googleapis.com/envoy.extensions.filters.network.http_connection_manager.v3.HttpConnectionManager}}}
---
apiVersion: networking.istio.io/v1alpha3
kind: EnvoyFilter
metadata: {name: inner, namespace: shop}
spec:
  workloadSelector: {labels: {app: inner}}
  configPatches:
  - applyTo: NETWORK_FILTER
    match: {listener: {filterChain: {filter: {name: envoy.filters.network.http_connection_manager}}}}
    patch: {operation: MERGE, value: {typed_config: {http2_protocol_options: {allow_connect: true},
      '@type': type.googleapis.com/envoy.extensions.filters.network.http_connection_manager.v3.HttpConnectionManager}}}
---
apiVersion: networking.istio.io/v1alpha3
kind: EnvoyFilter
metadata: {name: rejected, namespace: shop}
spec:
  workloadSelector: {labels: {app: cart}}
  configPatches: [{applyTo: CLUSTER, match: {cluster: {service: stock.shop.svc.cluster.local}}, patch: {operation: MERGE, value: {outlier_detection: {max_ejection_percent: 200}}}}]
