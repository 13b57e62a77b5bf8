# No VirtualService: default routes, domains, and a pod that captures DNS.
apiVersion: v1
kind: Pod
metadata: {name: capture, namespace: c, labels: {app: capture}, creationTimestamp: "2024-03-01T08:00:00Z"}
spec:
  containers:
  - name: istio-proxy
    image: docker.io/istio/proxyv2:1.31.0
    args: [proxy, sidecar, --domain, $(POD_NAMESPACE).svc.cluster.local]
    env:
    - {name: POD_NAME, value: capture}
    - {name: POD_NAMESPACE, value: c}
    - {name: INSTANCE_IP, value: 10.8.2.1}
    - {name: ISTIO_META_DNS_CAPTURE, value: "true"}
    - {name: ISTIO_META_HTTP_PROXY_PORT, value: "15099"}
status: {phase: Running, podIP: 10.8.2.1, podIPs: [{ip: 10.8.2.1}]}
---
apiVersion: networking.istio.io/v1
kind: ServiceEntry
metadata: {name: allocated, namespace: c, creationTimestamp: "2024-03-01T08:00:00Z"}
spec:
  hosts: [allocated.example.com]
  ports: [{number: 80, name: http, protocol: HTTP}]
  resolution: DNS
status:
  addresses:
  - {value: 240.240.0.7, host: allocated.example.com}
---
apiVersion: networking.istio.io/v1
kind: DestinationRule
metadata: {name: header, namespace: b, creationTimestamp: "2024-03-01T08:00:00Z"}
spec:
  host: web.b.svc.cluster.local
  trafficPolicy: {loadBalancer: {consistentHash: {httpHeaderName: x-user}}}
---
apiVersion: networking.istio.io/v1
kind: DestinationRule
metadata: {name: port, namespace: a, creationTimestamp: "2024-03-01T08:00:00Z"}
spec:
  host: multi
  trafficPolicy:
    loadBalancer: {consistentHash: {useSourceIp: true}}
    portLevelSettings:
    - port: {number: 9090}
      loadBalancer: {consistentHash: {httpCookie: {name: ck, ttl: 10s, path: /, attributes: [{name: SameSite, value: Lax}]}}}
    - port: {number: 8080}
      connectionPool: {tcp: {maxConnections: 1}}
---
apiVersion: networking.istio.io/v1
kind: DestinationRule
metadata: {name: query, namespace: b, creationTimestamp: "2024-03-01T08:00:00Z"}
spec:
  host: hl
  trafficPolicy: {loadBalancer: {consistentHash: {httpQueryParameterName: qp}}}
