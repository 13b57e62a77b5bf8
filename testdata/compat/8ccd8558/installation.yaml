# Two revisions with many settings: the manifests of one, and the IstioOperator of another.
apiVersion: v1
kind: Namespace
metadata: {name: istio-system, labels: {topology.istio.io/network: main}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: istiod, namespace: istio-system, labels: {app: istiod, istio.io/rev: default}}
spec:
  replicas: 2
  selector: {matchLabels: {app: istiod, istio.io/rev: default}}
  template:
    metadata: {labels: {app: istiod, istio.io/rev: default}}
    spec:
      serviceAccountName: istiod
      nodeSelector: {pool: system}
      containers:
      - name: discovery
        image: docker.io/istio/pilot:1.31.0
        args: [discovery, --domain, cluster.local, --keepaliveMaxServerConnectionAge, 15m]
        resources: {requests: {cpu: 500m, memory: 2Gi}}
        env:
        - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
        - {name: AMBIENT_ENABLE_MULTI_NETWORK_INGRESS, value: "true"}
        - {name: AMBIENT_ENABLE_TLS_PROXY_HTTP_METRICS, value: "true"}
        - {name: BLOCKED_CIDRS_IN_JWKS_URIS, value: "10.0.0.0/8"}
        - {name: CA_TRUSTED_NODE_ACCOUNTS, value: "kube-system/ztunnel"}
        - {name: CERT_SIGNER_DOMAIN, value: "example.com"}
        - {name: CLUSTER_ID, value: "Kubernetes"}
        - {name: COMPLIANCE_POLICY, value: "fips-140-2"}
        - {name: DISABLE_SHADOW_HOST_SUFFIX, value: "false"}
        - {name: ENABLE_AUTO_SNI, value: "false"}
        - {name: ENABLE_DEBUG_ON_HTTP, value: "false"}
        - {name: ENABLE_GATEWAY_API_INFERENCE_EXTENSION, value: "true"}
        - {name: ENABLE_MCS_HOST, value: "true"}
        - {name: ENABLE_MCS_SERVICE_DISCOVERY, value: "false"}
        - {name: ENABLE_NATIVE_SIDECARS, value: "false"}
        - {name: ENABLE_TLS_ON_SIDECAR_INGRESS, value: "true"}
        - {name: EXTERNAL_ISTIOD, value: "true"}
        - {name: GOMEMLIMIT, value: "1GiB"}
        - {name: ISTIO_DELTA_XDS, value: "false"}
        - {name: ISTIO_GPRC_MAXRECVMSGSIZE, value: "8388608"}
        - {name: ISTIO_GPRC_MAXSTREAMS, value: "1000"}
        - {name: ISTIO_MULTIROOT_MESH, value: "true"}
        - {name: JWKS_RESOLVER_INSECURE_SKIP_VERIFY, value: "true"}
        - {name: JWT_POLICY, value: "third-party-jwt"}
        - {name: PILOT_CERT_PROVIDER, value: "istiod"}
        - {name: PILOT_DEBOUNCE_AFTER, value: "300ms"}
        - {name: PILOT_DRAINING_LABEL, value: "example.com/draining"}
        - {name: PILOT_ENABLE_ALPHA_GATEWAY_API, value: "true"}
        - {name: PILOT_ENABLE_STATUS, value: "true"}
        - {name: PILOT_FILTER_GATEWAY_CLUSTER_CONFIG, value: "true"}
        - {name: PILOT_HTTP10, value: "true"}
        - {name: PILOT_IGNORE_RESOURCES, value: "wasmplugins.extensions.istio.io"}
        - {name: PILOT_TRACE_SAMPLING, value: "5"}
        - {name: PILOT_VENDOR_FEATURE, value: "on"}
        - {name: RESOLVE_HOSTNAME_GATEWAYS, value: "false"}
        - {name: TRUSTED_GATEWAY_CIDR, value: "10.0.0.0/8"}
        - {name: VENDOR_REGION, value: "west"}
        - {name: XDS_AUTH, value: "true"}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: istio, namespace: istio-system}
data:
  mesh: |
    accessLogFile: /dev/stdout
    caCertificates: [{spiffeBundleUrl: "https://bundle.example.com", trustDomains: [partner.example.com]}]
    defaultConfig:
      holdApplicationUntilProxyStarts: true
      proxyMetadata: {ISTIO_META_DNS_CAPTURE: "true"}
    defaultHttpRetryPolicy: {attempts: 1}
    enablePrometheusMerge: false
    extensionProviders:
    - {name: authorizer, envoyExtAuthzHttp: {service: web.shop.svc.cluster.local, port: 8080}}
    meshMTLS: {minProtocolVersion: TLSV1_3}
    outboundTrafficPolicy: {mode: REGISTRY_ONLY}
    pathNormalization: {normalization: MERGE_SLASHES}
    trustDomainAliases: [old.example.com]
  meshNetworks: "networks: {}"
---
apiVersion: install.istio.io/v1alpha1
kind: IstioOperator
metadata: {name: canary, namespace: istio-system}
spec:
  profile: minimal
  revision: canary
  tag: 1.30.2
  meshConfig: {accessLogFile: /dev/stdout, defaultServiceExportTo: ["."]}
  values:
    global: {meshID: example, network: main, proxy: {excludeOutboundPorts: "5432"}}
    pilot:
      autoscaleMin: 2
      env: {ISTIO_MULTIROOT_MESH: "true", PILOT_ENABLE_REDIS_FILTER: "true", PILOT_VENDOR_FEATURE: "on"}
---
apiVersion: security.istio.io/v1
kind: PeerAuthentication
metadata: {name: default, namespace: istio-system}
spec: {mtls: {mode: STRICT}}
---
apiVersion: v1
kind: Namespace
metadata: {name: shop, labels: {istio-injection: enabled}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web, namespace: shop}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      serviceAccountName: web
      containers: [{name: app, image: "example.com/web:1", ports: [{containerPort: 8080}]}]
---
apiVersion: v1
kind: Service
metadata: {name: web, namespace: shop, labels: {app: web}}
spec:
  selector: {app: web}
  ports: [{name: http, port: 8080}]
---
apiVersion: v1
kind: Namespace
metadata: {name: trial, labels: {istio.io/rev: canary}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web, namespace: trial}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      serviceAccountName: web
      containers: [{name: app, image: "example.com/web:1", ports: [{containerPort: 8080}]}]
---
apiVersion: v1
kind: Service
metadata: {name: web, namespace: trial}
spec:
  selector: {app: web}
  ports: [{name: http, port: 8080}]
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata: {name: web, namespace: shop}
spec:
  selector: {matchLabels: {app: web}}
  endpoints:
  - port: http
    relabelings: [{action: keep, sourceLabels: [__meta_kubernetes_pod_name], regex: 'web.*'}]
---
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: ztunnel, namespace: istio-system}
spec:
  selector: {matchLabels: {app: ztunnel}}
  template:
    metadata:
      labels: {app: ztunnel, sidecar.istio.io/inject: 'false', istio.io/dataplane-mode: none}
    spec:
      serviceAccountName: ztunnel
      containers:
      - name: istio-proxy
        image: registry.example/istio/ztunnel:1.31.0
        env:
        - {name: ISTIO_META_CLUSTER_ID, value: Kubernetes}
        - {name: XDS_ADDRESS, value: 'istiod.istio-system.svc:15012'}
