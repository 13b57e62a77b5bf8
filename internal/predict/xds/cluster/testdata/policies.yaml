# Traffic policies at every level: rule, port, subset and port of a subset.
apiVersion: v1
kind: Pod
metadata:
  name: client-0
  creationTimestamp: '2024-03-01T08:00:00Z'
  namespace: shop
  labels: {app: client, security.istio.io/tlsMode: istio, service.istio.io/canonical-name: client, service.istio.io/canonical-revision: latest}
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
    - {name: INSTANCE_IP, value: 10.8.0.15}
  nodeName: n1
status:
  phase: Running
  podIP: 10.8.0.15
  podIPs:
  - {ip: 10.8.0.15}
  conditions:
  - {type: Ready, status: 'True'}
---
apiVersion: networking.istio.io/v1
kind: DestinationRule
metadata: {name: web, creationTimestamp: '2024-03-01T08:00:00Z', namespace: web}
spec:
  host: web
  trafficPolicy:
    loadBalancer:
      consistentHash: {httpHeaderName: x}
    connectionPool:
      tcp:
        maxConnections: 10
        connectTimeout: 3s
        tcpKeepalive: {time: 7200s, interval: 75s}
        maxConnectionDuration: 60s
        idleTimeout: 9s
      http:
        http2MaxRequests: 5
        maxRequestsPerConnection: 2
        maxRetries: 3
        h2UpgradePolicy: UPGRADE
        maxConcurrentStreams: 50
        http2KeepAlive: {interval: 5s, timeout: 2s}
    outlierDetection: {consecutive5xxErrors: 3, consecutiveGatewayErrors: 0, interval: 5s, baseEjectionTime: 30s, maxEjectionPercent: 50, splitExternalLocalOriginErrors: true,
      consecutiveLocalOriginFailures: 4}
    portLevelSettings:
    - port: {number: 90}
      loadBalancer:
        simple: ROUND_ROBIN
        warmup: {duration: 10s}
      tls:
        mode: ISTIO_MUTUAL
        sni: abc
        subjectAltNames: [q]
  subsets:
  - name: v1
    labels: {version: v1}
    trafficPolicy:
      loadBalancer: {simple: RANDOM}
      outlierDetection: {minHealthPercent: 50, consecutive5xxErrors: 2}
  - name: v2
    labels: {version: v2}
    trafficPolicy:
      loadBalancer: {simple: PASSTHROUGH}
  - name: v3
    labels: {version: v3}
    trafficPolicy:
      tls: {mode: SIMPLE, caCertificates: /etc/ca.pem, sni: foo, caCrl: /crl}
      proxyProtocol: {version: V2}
      retryBudget: {percent: 30, minRetryConcurrency: 5}
      portLevelSettings:
      - port: {number: 80}
        connectionPool:
          http: {useClientProtocol: true}
  - {name: empty}
