# Every field of an http route that reaches Envoy.
apiVersion: networking.istio.io/v1
kind: VirtualService
metadata: {name: everything, namespace: a, creationTimestamp: "2024-03-01T08:00:00Z"}
spec:
  hosts: [web]
  http:
  - name: first
    match:
    - name: m1
      uri: {prefix: /api}
      headers: {x-a: {exact: "1"}, x-b: {prefix: p}, x-c: {regex: .*r}, x-d: {}}
      withoutHeaders: {n-a: {exact: z}, n-b: {}}
      method: {exact: GET}
      authority: {prefix: web}
      scheme: {exact: http}
      queryParams: {q: {exact: v}, s: {regex: a.*}}
      ignoreUriCase: true
      statPrefix: sp
    route:
    - destination: {host: web, port: {number: 80}, subset: v1}
      weight: 80
      headers:
        request: {set: {x-w: "1"}, add: {x-y: "2"}, remove: [x-z]}
        response: {set: {x-r: "1"}, remove: [x-q]}
    - destination: {host: web.b.svc.cluster.local}
      weight: 20
    - destination: {host: multi}
      weight: 0
    timeout: 5s
    retries:
      attempts: 3
      perTryTimeout: 2s
      retryOn: 5xx,503,connect-failure
      retryRemoteLocalities: true
      backoff: 0.025s
      retryIgnorePreviousHosts: false
    headers:
      request: {set: {a: b}, add: {c: d}, remove: [e]}
      response: {add: {f: g}}
    mirrors:
    - destination: {host: web.b.svc.cluster.local, port: {number: 80}}
      percentage: {value: 33.5}
    - destination: {host: multi}
    - destination: {host: auto.b.svc.cluster.local}
      percentage: {value: 0}
    corsPolicy:
      allowOrigins: [{exact: "https://a.com"}, {regex: .*b}]
      allowMethods: [GET, POST]
      allowHeaders: [x-h]
      exposeHeaders: [x-e]
      maxAge: 24h
      allowCredentials: true
      unmatchedPreflights: IGNORE
    fault:
      delay: {percentage: {value: 0.1}, fixedDelay: 5s}
      abort: {percentage: {value: 10}, httpStatus: 400}
  - match:
    - uri: {exact: /old}
    - uri: {regex: /r.*}
      sourceLabels: {app: client}
    - uri: {prefix: /ns}
      sourceNamespace: b
    - uri: {prefix: /gw}
      gateways: [gw]
    - uri: {prefix: /port}
      port: 8080
    redirect: {uri: /new, authority: new.com, redirectCode: 302, scheme: https, derivePort: FROM_REQUEST_PORT}
  - match: [{uri: {prefix: /plain}}]
    redirect: {port: 8443}
  - match: [{uri: {prefix: /dr}}]
    directResponse: {status: 503, body: {string: nope}}
  - match: [{uri: {prefix: /rw}}]
    rewrite: {uri: /x, authority: rw.com}
    route: [{destination: {host: web}}]
    mirror: {host: web.b.svc.cluster.local}
    mirrorPercentage: {value: 100}
  - match: [{uri: {prefix: /rx}}]
    rewrite: {uriRegexRewrite: {match: /rx/(.*), rewrite: '/\1'}}
    route:
    - destination: {host: web}
      headers: {request: {set: {x-s: s}}}
  - match: [{uri: {prefix: /none}}]
    route: [{destination: {host: web}}]
    retries: {attempts: 0}
  - match: [{uri: {prefix: /off}}]
    route: [{destination: {host: web}}]
    mirror: {host: multi}
    mirrorPercentage: {value: 0}
  - match: [{uri: {prefix: /}}]
    route: [{destination: {host: web}}]
    fault: {abort: {grpcStatus: UNAVAILABLE, percentage: {value: 100}}}
    corsPolicy: {allowOrigins: [{prefix: "https://"}]}
  - route: [{destination: {host: multi}}]
---
apiVersion: networking.istio.io/v1
kind: DestinationRule
metadata: {name: web, namespace: a, creationTimestamp: "2024-03-01T08:00:00Z"}
spec:
  host: web
  trafficPolicy:
    portLevelSettings:
    - port: {number: 80}
      loadBalancer: {consistentHash: {httpCookie: {name: ck, ttl: 10s, path: /}}}
  subsets:
  - name: v1
    labels: {v: "1"}
    trafficPolicy: {loadBalancer: {consistentHash: {useSourceIp: true}}}
---
apiVersion: networking.istio.io/v1
kind: DestinationRule
metadata: {name: web, namespace: b, creationTimestamp: "2024-03-01T08:00:00Z"}
spec:
  host: web
  trafficPolicy: {loadBalancer: {consistentHash: {httpHeaderName: x-user}}}
