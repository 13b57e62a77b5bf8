# Mesh config, mesh networks, istiod flags and proxy metadata that change clusters and endpoints.
apiVersion: v1
kind: Namespace
metadata:
  name: istio-system
  creationTimestamp: '2024-03-01T08:00:00Z'
  labels: {kubernetes.io/metadata.name: istio-system, istio-injection: enabled}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: istio
  creationTimestamp: '2024-03-01T08:00:00Z'
  namespace: istio-system
  labels: {istio.io/rev: default}
data: {mesh: "outboundTrafficPolicy: {mode: ALLOW_ANY_DYNAMIC_DNS, tls: {mode: SIMPLE}}\ninboundTrafficPolicy: {mode: LOCALHOST}\ntrustDomainAliases: [old.domain,\
    \ x]\noutboundClusterStatName: \"%SERVICE%_%SERVICE_PORT%_%SUBSET_NAME%_%SERVICE_PORT_NAME%_%SERVICE_FQDN%_%SERVICE_NAME%\"\ninboundClusterStatName:\
    \ \"in_%SERVICE%_%TARGET_PORT%_%SERVICE_PORT_NAME%\"\ntcpKeepalive: {probes: 3, time: 10s, interval: 5s}\nconnectTimeout: 7s\nh2UpgradePolicy: UPGRADE\n\
    dnsRefreshRate: 30s\ndefaultTrafficPolicy:\n  connectionPool: {tcp: {maxConnections: 99}, http: {idleTimeout: 77s}}\n  outlierDetection: {consecutive5xxErrors:\
    \ 9, minHealthPercent: 3}\nlocalityLbSetting: {failoverPriority: [\"topology.istio.io/network\",\"version\",\"app=web\"]}\ntlsDefaults: {ecdhCurves:\
    \ [P-256], cipherSuites: [ECDHE-RSA-AES256-GCM-SHA384]}\n", meshNetworks: "networks:\n  net1:\n    gateways: [{address: 1.1.1.1, port: 15443},{address:\
    \ 1.1.1.2, port: 15443}]\n  net2:\n    endpoints: [{fromCidr: 10.8.0.13/32}]\n    gateways: [{address: 2.2.2.1, port: 443},{address: 2.2.2.2, port:\
    \ 443},{address: 2.2.2.3, port: 443}]\n"}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: istiod
  creationTimestamp: '2024-03-01T08:00:00Z'
  namespace: istio-system
  labels: {app: istiod, istio.io/rev: default}
spec:
  replicas: 1
  selector:
    matchLabels: {app: istiod, istio.io/rev: default}
  template:
    metadata:
      labels: {app: istiod, istio.io/rev: default}
    spec:
      serviceAccountName: istiod
      containers:
      - name: discovery
        image: docker.io/istio/pilot:1.31.0
        args: [discovery]
        env:
        - {name: REVISION, value: default}
        - {name: PILOT_ENABLE_EDS_FOR_HEADLESS_SERVICES, value: 'true'}
        - {name: PILOT_MX_ADDITIONAL_LABELS, value: 'zz,aa,bb'}
        - {name: DISABLE_TRACK_REMAINING_CB_METRICS, value: 'false'}
        - {name: ENABLE_LOCALITY_WEIGHTED_LB_CONFIG, value: 'true'}
        - {name: PILOT_DNS_CARES_UDP_MAX_QUERIES, value: '0'}
        - {name: PILOT_DNS_JITTER_DURATION, value: 0s}
        - {name: LABEL_CANONICAL_SERVICES_FOR_MESH_EXTERNAL_SERVICE_ENTRIES, value: 'true'}
        - {name: PILOT_DISABLE_MX_ALPN, value: 'true'}
        - {name: PILOT_SEND_UNHEALTHY_ENDPOINTS, value: 'true'}
---
apiVersion: v1
kind: Pod
metadata:
  name: client-0
  creationTimestamp: '2024-03-01T08:00:00Z'
  namespace: shop
  labels: {app: client, security.istio.io/tlsMode: istio, service.istio.io/canonical-name: client, service.istio.io/canonical-revision: latest}
  annotations: {proxy.istio.io/config: 'proxyHeaders: {preserveHttp1HeaderCase: true}'}
spec:
  serviceAccountName: default
  containers:
  - name: app
    image: x:1
    ports:
    - {containerPort: 8080}
  - name: istio-proxy
    image: docker.io/istio/proxyv2:1.31.0
    args: [proxy, sidecar, --domain, $(POD_NAMESPACE).svc.cluster.local]
    env:
    - {name: POD_NAME, value: client-0}
    - {name: POD_NAMESPACE, value: shop}
    - {name: INSTANCE_IP, value: 10.8.1.250}
    - {name: ISTIO_META_TLS_CLIENT_CERT_CHAIN, value: /c}
    - {name: ISTIO_META_TLS_CLIENT_KEY, value: /k}
    - {name: ISTIO_META_TLS_CLIENT_ROOT_CERT, value: /r}
    - {name: ISTIO_META_NETWORK, value: net1}
  nodeName: n1
status:
  phase: Running
  podIP: 10.8.1.250
  podIPs:
  - {ip: 10.8.1.250}
  - {ip: 'fd00::6'}
  conditions:
  - {type: Ready, status: 'True'}
---
apiVersion: v1
kind: Service
metadata: {name: client, creationTimestamp: '2024-03-01T08:00:00Z', namespace: shop}
spec:
  type: ClusterIP
  clusterIP: 10.96.0.17
  clusterIPs: [10.96.0.17]
  ports:
  - {protocol: TCP, name: http, port: 80, targetPort: 8080}
  - {protocol: TCP, name: tcp, port: 81, targetPort: 8081}
  selector: {app: client}
---
apiVersion: v1
kind: Service
metadata: {name: headless, creationTimestamp: '2024-03-01T08:00:00Z', namespace: web}
spec:
  type: ClusterIP
  clusterIP: None
  clusterIPs: [None]
  ports:
  - {protocol: TCP, name: http, port: 80, targetPort: 8080}
  selector: {app: web}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata:
  name: headless-x
  creationTimestamp: '2024-03-01T08:00:00Z'
  namespace: web
  labels: {kubernetes.io/service-name: headless}
addressType: IPv4
ports:
- {protocol: TCP, name: http, port: 8080}
endpoints:
- addresses: [10.8.0.12]
  conditions: {ready: true, serving: true, terminating: false}
  targetRef: {kind: Pod, name: web-0, namespace: web}
  nodeName: n1
- addresses: [10.8.0.13]
  conditions: {ready: true, serving: true, terminating: false}
  targetRef: {kind: Pod, name: web-1, namespace: web}
  nodeName: n2
- addresses: [10.8.0.14]
  conditions: {ready: true, serving: true, terminating: false}
  targetRef: {kind: Pod, name: web-2, namespace: web}
  nodeName: n3
---
apiVersion: networking.istio.io/v1
kind: ServiceEntry
metadata:
  name: external
  creationTimestamp: '2024-03-01T08:00:00Z'
  namespace: web
  labels: {service.istio.io/canonical-name: extn, service.istio.io/canonical-revision: r9}
spec:
  hosts: [external.example.com]
  ports:
  - {number: 443, name: https, protocol: HTTPS}
  - {number: 80, name: http, protocol: HTTP}
  resolution: STATIC
  endpoints:
  - {address: 9.9.9.9}
---
apiVersion: networking.istio.io/v1
kind: ServiceEntry
metadata: {name: dns, creationTimestamp: '2024-03-01T08:00:00Z', namespace: web}
spec:
  hosts: [dns.example.com]
  ports:
  - {number: 443, name: https, protocol: HTTPS}
  - {number: 80, name: http, protocol: HTTP}
  resolution: DNS
  endpoints:
  - address: a.b
    labels: {version: v1}
  - {address: a.c}
---
apiVersion: networking.istio.io/v1
kind: DestinationRule
metadata: {name: external, creationTimestamp: '2024-03-01T08:00:00Z', namespace: web}
spec:
  host: external.example.com
  trafficPolicy:
    tls: {mode: ISTIO_MUTUAL}
---
apiVersion: networking.istio.io/v1
kind: DestinationRule
metadata: {name: dns, creationTimestamp: '2024-03-01T08:00:00Z', namespace: web}
spec:
  host: dns.example.com
  trafficPolicy:
    tls: {mode: MUTUAL, clientCertificate: /x, privateKey: /y}
  subsets:
  - name: v1
    labels: {version: v1}
---
apiVersion: networking.istio.io/v1
kind: DestinationRule
metadata: {name: web, creationTimestamp: '2024-03-01T08:00:00Z', namespace: web}
spec:
  host: web
  trafficPolicy:
    outlierDetection: {consecutive5xxErrors: 5}
  subsets:
  - name: m
    trafficPolicy:
      tls: {mode: MUTUAL, clientCertificate: /x, privateKey: /y, sni: q}
