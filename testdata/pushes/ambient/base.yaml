# Two namespaces with a waypoint each, and one with a sidecar.
apiVersion: v1
kind: Namespace
metadata:
  labels: {kubernetes.io/metadata.name: istio-system}
  name: istio-system
spec: {}
---
apiVersion: v1
kind: Namespace
metadata:
  labels: {istio-injection: enabled, kubernetes.io/metadata.name: legacy}
  name: legacy
spec: {}
---
apiVersion: v1
kind: Namespace
metadata:
  labels: {istio.io/dataplane-mode: ambient, istio.io/use-waypoint: waypoint, kubernetes.io/metadata.name: team-0}
  name: team-0
spec: {}
---
apiVersion: v1
kind: Namespace
metadata:
  labels: {istio.io/dataplane-mode: ambient, istio.io/use-waypoint: waypoint, kubernetes.io/metadata.name: team-1}
  name: team-1
spec: {}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: default, namespace: istio-system}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: ztunnel, namespace: istio-system}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: default, namespace: legacy}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: app-0, namespace: team-0}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: app-1, namespace: team-0}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: waypoint, namespace: team-0}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: app-0, namespace: team-1}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: waypoint, namespace: team-1}
---
apiVersion: v1
data: {mesh: 'trustDomain: cluster.local

    '}
kind: ConfigMap
metadata: {name: istio, namespace: istio-system}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  labels: {app: istiod}
  name: istiod
  namespace: istio-system
spec:
  selector:
    matchLabels: {app: istiod}
  strategy: {}
  template:
    metadata:
      labels: {app: istiod}
    spec:
      containers:
      - args: [discovery]
        env:
        - {name: PILOT_ENABLE_AMBIENT, value: 'true'}
        image: istio/pilot:1.32.0
        name: discovery
        resources: {}
---
addressType: IPv4
apiVersion: discovery.k8s.io/v1
endpoints:
- addresses: [10.244.0.3]
  conditions: {ready: true, serving: true, terminating: false}
  targetRef: {kind: Pod, name: web-6b65885b5d-00000, namespace: legacy}
kind: EndpointSlice
metadata:
  labels: {endpointslice.kubernetes.io/managed-by: endpointslice-controller.k8s.io, kubernetes.io/service-name: web}
  name: web-00000
  namespace: legacy
ports:
- {name: http, port: 80, protocol: TCP}
---
addressType: IPv4
apiVersion: discovery.k8s.io/v1
endpoints:
- addresses: [10.244.0.4]
  conditions: {ready: true, serving: true, terminating: false}
  targetRef: {kind: Pod, name: app-0-5cd67d7df8-00000, namespace: team-0}
kind: EndpointSlice
metadata:
  labels: {endpointslice.kubernetes.io/managed-by: endpointslice-controller.k8s.io, kubernetes.io/service-name: app-0}
  name: app-0-00000
  namespace: team-0
ports:
- {name: http, port: 8080, protocol: TCP}
---
addressType: IPv4
apiVersion: discovery.k8s.io/v1
endpoints:
- addresses: [10.244.0.5]
  conditions: {ready: true, serving: true, terminating: false}
  targetRef: {kind: Pod, name: app-1-78d59bb94c-00000, namespace: team-0}
kind: EndpointSlice
metadata:
  labels: {endpointslice.kubernetes.io/managed-by: endpointslice-controller.k8s.io, kubernetes.io/service-name: app-1}
  name: app-1-00000
  namespace: team-0
ports:
- {name: http, port: 8080, protocol: TCP}
---
addressType: IPv4
apiVersion: discovery.k8s.io/v1
endpoints:
- addresses: [10.244.0.6]
  conditions: {ready: true, serving: true, terminating: false}
  targetRef: {kind: Pod, name: waypoint-c6655ff7c-00000, namespace: team-0}
kind: EndpointSlice
metadata:
  labels: {endpointslice.kubernetes.io/managed-by: endpointslice-controller.k8s.io, kubernetes.io/service-name: waypoint}
  name: waypoint-00000
  namespace: team-0
ports:
- {appProtocol: tcp, name: status-port, port: 15021, protocol: TCP}
- {appProtocol: hbone, name: mesh, port: 15008, protocol: TCP}
---
addressType: IPv4
apiVersion: discovery.k8s.io/v1
endpoints:
- addresses: [10.244.0.7]
  conditions: {ready: true, serving: true, terminating: false}
  targetRef: {kind: Pod, name: app-0-5cd67d7df8-00000, namespace: team-1}
kind: EndpointSlice
metadata:
  labels: {endpointslice.kubernetes.io/managed-by: endpointslice-controller.k8s.io, kubernetes.io/service-name: app-0}
  name: app-0-00000
  namespace: team-1
ports:
- {name: http, port: 8080, protocol: TCP}
---
addressType: IPv4
apiVersion: discovery.k8s.io/v1
endpoints:
- addresses: [10.244.0.8]
  conditions: {ready: true, serving: true, terminating: false}
  targetRef: {kind: Pod, name: waypoint-c6655ff7c-00000, namespace: team-1}
kind: EndpointSlice
metadata:
  labels: {endpointslice.kubernetes.io/managed-by: endpointslice-controller.k8s.io, kubernetes.io/service-name: waypoint}
  name: waypoint-00000
  namespace: team-1
ports:
- {appProtocol: tcp, name: status-port, port: 15021, protocol: TCP}
- {appProtocol: hbone, name: mesh, port: 15008, protocol: TCP}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: waypoint, namespace: team-0}
spec:
  gatewayClassName: istio-waypoint
  listeners:
  - allowedRoutes:
      namespaces: {from: Same}
    name: mesh
    port: 15008
    protocol: HBONE
status:
  addresses:
  - {type: Hostname, value: waypoint.team-0.svc.cluster.local}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: waypoint, namespace: team-1}
spec:
  gatewayClassName: istio-waypoint
  listeners:
  - allowedRoutes:
      namespaces: {from: Same}
    name: mesh
    port: 15008
    protocol: HBONE
status:
  addresses:
  - {type: Hostname, value: waypoint.team-1.svc.cluster.local}
---
apiVersion: v1
kind: Node
metadata:
  labels: {topology.kubernetes.io/region: r1, topology.kubernetes.io/zone: z0}
  name: node-0
spec: {}
status:
  daemonEndpoints:
    kubeletEndpoint: {Port: 0}
  nodeInfo: {architecture: '', bootID: '', containerRuntimeVersion: '', kernelVersion: '', kubeProxyVersion: '', kubeletVersion: '',
    machineID: '', operatingSystem: '', osImage: '', systemUUID: ''}
---
apiVersion: v1
kind: Pod
metadata:
  generateName: istiod-5464dcddbd-
  labels: {app: istiod, pod-template-hash: 5464dcddbd}
  name: istiod-5464dcddbd-00000
  namespace: istio-system
  ownerReferences:
  - {apiVersion: apps/v1, controller: true, kind: ReplicaSet, name: istiod-5464dcddbd, uid: 714ce71a-695a-547e-a458-b3b8a6dcf642}
spec:
  containers:
  - args: [discovery]
    env:
    - {name: PILOT_ENABLE_AMBIENT, value: 'true'}
    image: istio/pilot:1.32.0
    name: discovery
    resources: {}
  serviceAccountName: default
status:
  conditions:
  - {lastProbeTime: null, lastTransitionTime: null, status: 'True', type: Ready}
  phase: Running
  podIP: 10.244.0.1
  podIPs:
  - {ip: 10.244.0.1}
---
apiVersion: v1
kind: Pod
metadata:
  generateName: ztunnel-
  labels: {app: ztunnel, istio.io/dataplane-mode: none, sidecar.istio.io/inject: 'false'}
  name: ztunnel-00000
  namespace: istio-system
  ownerReferences:
  - {apiVersion: apps/v1, controller: true, kind: DaemonSet, name: ztunnel, uid: cf896723-37ba-5c1c-ae4b-5eed7afce4b1}
spec:
  containers:
  - args: [proxy, ztunnel]
    image: istio/ztunnel:1.32.0
    name: istio-proxy
    resources: {}
  serviceAccountName: ztunnel
status:
  conditions:
  - {lastProbeTime: null, lastTransitionTime: null, status: 'True', type: Ready}
  phase: Running
  podIP: 10.244.0.2
  podIPs:
  - {ip: 10.244.0.2}
---
apiVersion: v1
kind: Pod
metadata:
  annotations: {istio.io/rev: default}
  generateName: web-6b65885b5d-
  labels: {app: web, pod-template-hash: 6b65885b5d, security.istio.io/tlsMode: istio, service.istio.io/canonical-name: web, service.istio.io/canonical-revision: latest}
  name: web-6b65885b5d-00000
  namespace: legacy
  ownerReferences:
  - {apiVersion: apps/v1, controller: true, kind: ReplicaSet, name: web-6b65885b5d, uid: a6cf4a11-fa5d-5a59-8704-9a8b19cef680}
spec:
  containers:
  - image: example/web
    name: app
    resources: {}
  - args: [proxy, sidecar, --domain, $(POD_NAMESPACE).svc.cluster.local]
    env:
    - name: POD_NAME
      valueFrom:
        fieldRef: {fieldPath: metadata.name}
    - name: POD_NAMESPACE
      valueFrom:
        fieldRef: {fieldPath: metadata.namespace}
    - name: INSTANCE_IP
      valueFrom:
        fieldRef: {fieldPath: status.podIP}
    - name: SERVICE_ACCOUNT
      valueFrom:
        fieldRef: {fieldPath: spec.serviceAccountName}
    - {name: ISTIO_META_CLUSTER_ID, value: Kubernetes}
    - {name: ISTIO_META_INTERCEPTION_MODE, value: REDIRECT}
    - {name: ISTIO_META_WORKLOAD_NAME, value: web}
    - {name: ISTIO_META_MESH_ID, value: cluster.local}
    - {name: TRUST_DOMAIN, value: cluster.local}
    image: docker.io/istio/proxyv2:1.32.0
    name: istio-proxy
    resources:
      limits: {cpu: '2', memory: 1Gi}
  serviceAccountName: default
status:
  conditions:
  - {lastProbeTime: null, lastTransitionTime: null, status: 'True', type: Ready}
  phase: Running
  podIP: 10.244.0.3
  podIPs:
  - {ip: 10.244.0.3}
---
apiVersion: v1
kind: Pod
metadata:
  annotations: {ambient.istio.io/redirection: enabled}
  generateName: app-0-5cd67d7df8-
  labels: {app: app-0, pod-template-hash: 5cd67d7df8}
  name: app-0-5cd67d7df8-00000
  namespace: team-0
  ownerReferences:
  - {apiVersion: apps/v1, controller: true, kind: ReplicaSet, name: app-0-5cd67d7df8, uid: ad6a1fe4-feea-576d-b449-40a394edca51}
spec:
  containers:
  - image: example/app-0:1
    name: app
    resources: {}
  serviceAccountName: app-0
status:
  conditions:
  - {lastProbeTime: null, lastTransitionTime: null, status: 'True', type: Ready}
  phase: Running
  podIP: 10.244.0.4
  podIPs:
  - {ip: 10.244.0.4}
---
apiVersion: v1
kind: Pod
metadata:
  annotations: {ambient.istio.io/redirection: enabled}
  generateName: app-1-78d59bb94c-
  labels: {app: app-1, pod-template-hash: 78d59bb94c}
  name: app-1-78d59bb94c-00000
  namespace: team-0
  ownerReferences:
  - {apiVersion: apps/v1, controller: true, kind: ReplicaSet, name: app-1-78d59bb94c, uid: 9137656f-b2c9-533d-b688-68d1fbc1cad8}
spec:
  containers:
  - image: example/app-1:1
    name: app
    resources: {}
  serviceAccountName: app-1
status:
  conditions:
  - {lastProbeTime: null, lastTransitionTime: null, status: 'True', type: Ready}
  phase: Running
  podIP: 10.244.0.5
  podIPs:
  - {ip: 10.244.0.5}
---
apiVersion: v1
kind: Pod
metadata:
  annotations: {istio.io/rev: default, prometheus.io/path: /stats/prometheus, prometheus.io/port: '15020', prometheus.io/scrape: 'true'}
  generateName: waypoint-c6655ff7c-
  labels: {gateway.istio.io/managed: istio.io-mesh-controller, gateway.networking.k8s.io/gateway-class-name: istio-waypoint, gateway.networking.k8s.io/gateway-name: waypoint,
    istio.io/dataplane-mode: none, pod-template-hash: c6655ff7c, service.istio.io/canonical-name: waypoint, service.istio.io/canonical-revision: latest,
    sidecar.istio.io/inject: 'false'}
  name: waypoint-c6655ff7c-00000
  namespace: team-0
  ownerReferences:
  - {apiVersion: apps/v1, controller: true, kind: ReplicaSet, name: waypoint-c6655ff7c, uid: 2c657cdc-da73-5b80-a57a-af17757dcbeb}
spec:
  containers:
  - args: [proxy, waypoint, --domain, $(POD_NAMESPACE).svc.cluster.local]
    env:
    - name: POD_NAME
      valueFrom:
        fieldRef: {fieldPath: metadata.name}
    - name: POD_NAMESPACE
      valueFrom:
        fieldRef: {fieldPath: metadata.namespace}
    - name: INSTANCE_IP
      valueFrom:
        fieldRef: {fieldPath: status.podIP}
    - name: SERVICE_ACCOUNT
      valueFrom:
        fieldRef: {fieldPath: spec.serviceAccountName}
    - {name: ISTIO_META_CLUSTER_ID, value: Kubernetes}
    - {name: ISTIO_META_WORKLOAD_NAME, value: waypoint}
    - {name: ISTIO_META_MESH_ID, value: cluster.local}
    - {name: TRUST_DOMAIN, value: cluster.local}
    - {name: ISTIO_META_INTERCEPTION_MODE, value: REDIRECT}
    image: docker.io/istio/proxyv2:1.32.0
    name: istio-proxy
    ports:
    - {containerPort: 15020, name: metrics, protocol: TCP}
    - {containerPort: 15021, name: status-port, protocol: TCP}
    - {containerPort: 15090, name: http-envoy-prom, protocol: TCP}
    resources: {}
  serviceAccountName: waypoint
status:
  conditions:
  - {lastProbeTime: null, lastTransitionTime: null, status: 'True', type: Ready}
  phase: Running
  podIP: 10.244.0.6
  podIPs:
  - {ip: 10.244.0.6}
---
apiVersion: v1
kind: Pod
metadata:
  annotations: {ambient.istio.io/redirection: enabled}
  generateName: app-0-5cd67d7df8-
  labels: {app: app-0, pod-template-hash: 5cd67d7df8}
  name: app-0-5cd67d7df8-00000
  namespace: team-1
  ownerReferences:
  - {apiVersion: apps/v1, controller: true, kind: ReplicaSet, name: app-0-5cd67d7df8, uid: bfa69c22-1682-5dd6-92f7-c632bffba261}
spec:
  containers:
  - image: example/app-0:1
    name: app
    resources: {}
  serviceAccountName: app-0
status:
  conditions:
  - {lastProbeTime: null, lastTransitionTime: null, status: 'True', type: Ready}
  phase: Running
  podIP: 10.244.0.7
  podIPs:
  - {ip: 10.244.0.7}
---
apiVersion: v1
kind: Pod
metadata:
  annotations: {istio.io/rev: default, prometheus.io/path: /stats/prometheus, prometheus.io/port: '15020', prometheus.io/scrape: 'true'}
  generateName: waypoint-c6655ff7c-
  labels: {gateway.istio.io/managed: istio.io-mesh-controller, gateway.networking.k8s.io/gateway-class-name: istio-waypoint, gateway.networking.k8s.io/gateway-name: waypoint,
    istio.io/dataplane-mode: none, pod-template-hash: c6655ff7c, service.istio.io/canonical-name: waypoint, service.istio.io/canonical-revision: latest,
    sidecar.istio.io/inject: 'false'}
  name: waypoint-c6655ff7c-00000
  namespace: team-1
  ownerReferences:
  - {apiVersion: apps/v1, controller: true, kind: ReplicaSet, name: waypoint-c6655ff7c, uid: 4aec18fc-b64b-5932-98d1-fe16194b3be5}
spec:
  containers:
  - args: [proxy, waypoint, --domain, $(POD_NAMESPACE).svc.cluster.local]
    env:
    - name: POD_NAME
      valueFrom:
        fieldRef: {fieldPath: metadata.name}
    - name: POD_NAMESPACE
      valueFrom:
        fieldRef: {fieldPath: metadata.namespace}
    - name: INSTANCE_IP
      valueFrom:
        fieldRef: {fieldPath: status.podIP}
    - name: SERVICE_ACCOUNT
      valueFrom:
        fieldRef: {fieldPath: spec.serviceAccountName}
    - {name: ISTIO_META_CLUSTER_ID, value: Kubernetes}
    - {name: ISTIO_META_WORKLOAD_NAME, value: waypoint}
    - {name: ISTIO_META_MESH_ID, value: cluster.local}
    - {name: TRUST_DOMAIN, value: cluster.local}
    - {name: ISTIO_META_INTERCEPTION_MODE, value: REDIRECT}
    image: docker.io/istio/proxyv2:1.32.0
    name: istio-proxy
    ports:
    - {containerPort: 15020, name: metrics, protocol: TCP}
    - {containerPort: 15021, name: status-port, protocol: TCP}
    - {containerPort: 15090, name: http-envoy-prom, protocol: TCP}
    resources: {}
  serviceAccountName: waypoint
status:
  conditions:
  - {lastProbeTime: null, lastTransitionTime: null, status: 'True', type: Ready}
  phase: Running
  podIP: 10.244.0.8
  podIPs:
  - {ip: 10.244.0.8}
---
apiVersion: v1
kind: Service
metadata: {name: web, namespace: legacy}
spec:
  clusterIP: 10.97.0.1
  clusterIPs: [10.97.0.1]
  ports:
  - {name: http, port: 80, protocol: TCP, targetPort: 80}
  selector: {app: web}
  type: ClusterIP
status:
  loadBalancer: {}
---
apiVersion: v1
kind: Service
metadata: {name: app-0, namespace: team-0}
spec:
  clusterIP: 10.97.0.2
  clusterIPs: [10.97.0.2]
  ports:
  - {name: http, port: 80, protocol: TCP, targetPort: 8080}
  selector: {app: app-0}
  type: ClusterIP
status:
  loadBalancer: {}
---
apiVersion: v1
kind: Service
metadata: {name: app-1, namespace: team-0}
spec:
  clusterIP: 10.97.0.3
  clusterIPs: [10.97.0.3]
  ports:
  - {name: http, port: 80, protocol: TCP, targetPort: 8080}
  selector: {app: app-1}
  type: ClusterIP
status:
  loadBalancer: {}
---
apiVersion: v1
kind: Service
metadata:
  annotations: {networking.istio.io/traffic-distribution: PreferClose}
  labels: {gateway.istio.io/managed: istio.io-mesh-controller, gateway.networking.k8s.io/gateway-class-name: istio-waypoint, gateway.networking.k8s.io/gateway-name: waypoint}
  name: waypoint
  namespace: team-0
spec:
  clusterIP: 10.97.0.4
  clusterIPs: [10.97.0.4]
  ports:
  - {appProtocol: tcp, name: status-port, port: 15021, protocol: TCP, targetPort: 15021}
  - {appProtocol: hbone, name: mesh, port: 15008, protocol: TCP, targetPort: 15008}
  selector: {gateway.networking.k8s.io/gateway-name: waypoint}
  type: ClusterIP
status:
  loadBalancer: {}
---
apiVersion: v1
kind: Service
metadata: {name: app-0, namespace: team-1}
spec:
  clusterIP: 10.97.0.5
  clusterIPs: [10.97.0.5]
  ports:
  - {name: http, port: 80, protocol: TCP, targetPort: 8080}
  selector: {app: app-0}
  type: ClusterIP
status:
  loadBalancer: {}
---
apiVersion: v1
kind: Service
metadata:
  annotations: {networking.istio.io/traffic-distribution: PreferClose}
  labels: {gateway.istio.io/managed: istio.io-mesh-controller, gateway.networking.k8s.io/gateway-class-name: istio-waypoint, gateway.networking.k8s.io/gateway-name: waypoint}
  name: waypoint
  namespace: team-1
spec:
  clusterIP: 10.97.0.6
  clusterIPs: [10.97.0.6]
  ports:
  - {appProtocol: tcp, name: status-port, port: 15021, protocol: TCP, targetPort: 15021}
  - {appProtocol: hbone, name: mesh, port: 15008, protocol: TCP, targetPort: 15008}
  selector: {gateway.networking.k8s.io/gateway-name: waypoint}
  type: ClusterIP
status:
  loadBalancer: {}
