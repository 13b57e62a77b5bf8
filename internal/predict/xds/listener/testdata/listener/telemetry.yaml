# Providers of logs, traces and metrics, and WasmPlugins.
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
    accessLogFile: /dev/stdout
    accessLogEncoding: JSON
    extensionProviders:
    - name: zip
      zipkin: {service: ledger.pay.svc.cluster.local, port: 9411, maxTagLength: 99, headers: [{name: a, value: b}], timeout: 3s}
    - name: sky
      skywalking: {service: ledger.pay.svc.cluster.local, port: 11800}
    - name: file-text
      envoyFileAccessLog: {path: /tmp/x, logFormat: {text: "%REQ_WITHOUT_QUERY(X?Y)% hello"}, omitEmptyValues: true}
    - name: file-json
      envoyFileAccessLog: {logFormat: {labels: {a: "%PROTOCOL%", b: "%REQ_WITHOUT_QUERY(P)%"}}}
    - name: als
      envoyHttpAls: {service: ledger.pay.svc.cluster.local, port: 99, additionalRequestHeadersToLog: [x]}
    - name: tals
      envoyTcpAls: {service: ledger.pay.svc.cluster.local, port: 99, logName: nn, filterStateObjectsToLog: [q]}
    - name: oals
      envoyOtelAls: {service: ledger.pay.svc.cluster.local, port: 99, logFormat: {text: t, labels: {k: v}}}
    - name: prom2
      prometheus: {}
    defaultConfig:
      tracing:
        sampling: 12.5
        maxPathTagLength: 77
        customTags: {c1: {literal: {value: x}}, c2: {header: {name: h, defaultValue: d}}, c3: {environment: {name: E}}}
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
        - {name: PILOT_MX_ADDITIONAL_LABELS, value: 'b,a'}
---
apiVersion: telemetry.istio.io/v1
kind: Telemetry
metadata:
  name: mesh
  namespace: istio-system
  creationTimestamp: '2024-03-01T08:01:00Z'
spec:
  metrics:
  - providers: [{name: prometheus}, {name: prom2}]
    reportingInterval: 10s
    overrides:
    - match: {metric: REQUEST_COUNT, mode: CLIENT}
      tagOverrides: {a: {value: x}, b: {operation: REMOVE}}
    - match: {customMetric: mine}
      disabled: true
  accessLogging:
  - providers: [{name: file-text},{name: als},{name: tals},{name: oals},{name: envoy}]
    filter: {expression: "response.code >= 400"}
---
apiVersion: telemetry.istio.io/v1
kind: Telemetry
metadata:
  name: shop
  namespace: shop
  creationTimestamp: '2024-03-01T08:01:00Z'
spec:
  tracing:
  - providers: [{name: zip}]
    match: {mode: CLIENT}
    randomSamplingPercentage: 3
    customTags: {t1: {literal: {value: v}}, t2: {formatter: {value: "%X%"}}}
    useRequestIdForTraceSampling: false
  - disableSpanReporting: true
    match: {mode: SERVER}
  metrics:
  - overrides:
    - disabled: true
      match: {mode: SERVER}
---
apiVersion: telemetry.istio.io/v1
kind: Telemetry
metadata:
  name: pay
  namespace: pay
  creationTimestamp: '2024-03-01T08:01:00Z'
spec:
  tracing:
  - providers: [{name: sky}]
    enableIstioTags: false
    disableContextPropagation: true
  accessLogging:
  - providers: [{name: file-json}]
    match: {mode: SERVER}
  - providers: [{name: file-text}]
    disabled: true
  metrics:
  - overrides:
    - match: {metric: ALL_METRICS}
      tagOverrides: {z: {value: z}}
---
apiVersion: telemetry.istio.io/v1
kind: Telemetry
metadata:
  name: ledger
  namespace: pay
  creationTimestamp: '2024-03-01T08:01:00Z'
spec:
  selector: {matchLabels: {app: ledger}}
  accessLogging:
  - filter: {expression: "true"}
---
apiVersion: extensions.istio.io/v1alpha1
kind: WasmPlugin
metadata:
  name: root
  namespace: istio-system
  creationTimestamp: '2024-03-01T08:01:00Z'
spec:
  url: oci://x/y
  phase: AUTHN
  priority: 5
---
apiVersion: extensions.istio.io/v1alpha1
kind: WasmPlugin
metadata:
  name: net
  namespace: shop
  creationTimestamp: '2024-03-01T08:01:00Z'
spec:
  url: oci://x/z
  type: NETWORK
  match: [{mode: SERVER, ports: [{number: 8080}]}]
---
apiVersion: extensions.istio.io/v1alpha1
kind: WasmPlugin
metadata:
  name: stats
  namespace: shop
  creationTimestamp: '2024-03-01T08:01:00Z'
spec:
  url: file:///x
  phase: STATS
  priority: 7
  match: [{mode: CLIENT}]
---
apiVersion: extensions.istio.io/v1alpha1
kind: WasmPlugin
metadata:
  name: authn2
  namespace: shop
  creationTimestamp: '2024-03-01T08:01:00Z'
spec:
  url: oci://q
  phase: AUTHN
  priority: 9
  selector: {matchLabels: {app: web}}
