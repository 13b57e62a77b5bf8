# CLUSTER patches: ADD, REMOVE, MERGE of fields and transport sockets; of other workloads and versions not.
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
    - {name: INSTANCE_IP, value: 10.8.0.23}
  nodeName: n1
status:
  phase: Running
  podIP: 10.8.0.23
  podIPs:
  - {ip: 10.8.0.23}
  conditions:
  - {type: Ready, status: 'True'}
---
apiVersion: v1
kind: Service
metadata: {name: client, creationTimestamp: '2024-03-01T08:00:00Z', namespace: shop}
spec:
  type: ClusterIP
  clusterIP: 10.96.0.15
  clusterIPs: [10.96.0.15]
  ports:
  - {protocol: TCP, name: http, port: 80, targetPort: 8080}
  selector: {app: client}
---
apiVersion: v1
kind: Service
metadata: {name: removed, creationTimestamp: '2024-03-01T08:00:00Z', namespace: web}
spec:
  type: ClusterIP
  clusterIP: 10.96.0.16
  clusterIPs: [10.96.0.16]
  ports:
  - {protocol: TCP, name: http, port: 80, targetPort: 8080}
  selector: {app: web}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata:
  name: removed-x
  creationTimestamp: '2024-03-01T08:00:00Z'
  namespace: web
  labels: {kubernetes.io/service-name: removed}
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
apiVersion: networking.istio.io/v1alpha3
kind: EnvoyFilter
metadata: {name: mesh, creationTimestamp: '2024-03-01T08:00:00Z', namespace: istio-system}
spec:
  configPatches:
  - applyTo: CLUSTER
    match:
      context: SIDECAR_OUTBOUND
      cluster: {service: removed.web.svc.cluster.local}
    patch: {operation: REMOVE}
  - applyTo: CLUSTER
    match: {context: ANY}
    patch:
      operation: ADD
      value:
        name: added
        type: STRICT_DNS
        connect_timeout: 1s
        load_assignment:
          cluster_name: added
          endpoints:
          - lb_endpoints:
            - endpoint:
                address:
                  socket_address: {address: x.y, port_value: 80}
  - applyTo: CLUSTER
    match: {context: SIDECAR_INBOUND}
    patch:
      operation: ADD
      value:
        name: added-in
        type: EDS
        eds_cluster_config: {service_name: outbound|80||web.web.svc.cluster.local}
  - applyTo: CLUSTER
    match:
      context: SIDECAR_INBOUND
      cluster: {portNumber: 8080}
    patch:
      operation: MERGE
      value:
        upstream_connection_options:
          tcp_keepalive: {keepalive_probes: 9}
  - applyTo: CLUSTER
    match:
      context: SIDECAR_OUTBOUND
      proxy: {proxyVersion: ^1\.30.*}
    patch:
      operation: ADD
      value: {name: never}
---
apiVersion: networking.istio.io/v1alpha3
kind: EnvoyFilter
metadata: {name: own, creationTimestamp: '2024-03-01T08:00:00Z', namespace: shop}
spec:
  configPatches:
  - applyTo: CLUSTER
    match:
      context: SIDECAR_OUTBOUND
      cluster: {name: BlackHoleCluster}
    patch: {operation: REMOVE}
  - applyTo: CLUSTER
    match:
      context: SIDECAR_INBOUND
      cluster: {service: client.shop.svc.cluster.local}
    patch:
      operation: MERGE
      value: {alt_stat_name: zz, connect_timeout: 1s}
  - applyTo: CLUSTER
    match:
      context: SIDECAR_OUTBOUND
      cluster: {portNumber: 80}
    patch:
      operation: MERGE
      value:
        transport_socket:
          name: envoy.transport_sockets.tls
          typed_config:
            '@type': type.googleapis.com/envoy.extensions.transport_sockets.tls.v3.UpstreamTlsContext
            common_tls_context:
              tls_params:
                cipher_suites: [A, B]
  - applyTo: CLUSTER
    match:
      context: SIDECAR_OUTBOUND
      cluster: {portNumber: 90}
    patch:
      operation: MERGE_AND_REPLACE_LIST
      value:
        circuit_breakers:
          thresholds:
          - {max_connections: 5}
  workloadSelector:
    labels: {app: client}
---
apiVersion: networking.istio.io/v1alpha3
kind: EnvoyFilter
metadata: {name: other, creationTimestamp: '2024-03-01T08:00:00Z', namespace: shop}
spec:
  configPatches:
  - applyTo: CLUSTER
    patch:
      operation: ADD
      value: {name: unselected}
  workloadSelector:
    labels: {app: other}
