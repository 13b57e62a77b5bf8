apiVersion: v1
kind: Namespace
metadata: {name: shop, labels: {istio-injection: enabled}, creationTimestamp: "2024-03-01T08:00:00Z"}
---
apiVersion: v1
kind: Namespace
metadata: {name: istio-system, labels: {istio-injection: enabled}, creationTimestamp: "2024-03-01T08:00:00Z"}
---
apiVersion: v1
kind: Node
metadata: {name: node-1, labels: {topology.kubernetes.io/zone: z1}}
---
apiVersion: v1
kind: Service
metadata: {name: web, namespace: shop, annotations: {networking.istio.io/exportTo: "."}}
spec: {clusterIP: 10.0.0.1, ports: [{name: http, port: 80, targetPort: http, protocol: TCP}], selector: {app: web}}
---
apiVersion: v1
kind: Service
metadata: {name: db, namespace: shop, annotations: {networking.istio.io/exportTo: "."}}
spec: {clusterIP: 10.0.0.1, ports: [{name: http, port: 80, targetPort: http, protocol: TCP}], selector: {app: db}}
---
apiVersion: v1
kind: Pod
metadata:
  name: web-0
  namespace: shop
  generateName: web-
  labels: {app: web}
  annotations: {sidecar.istio.io/status: "{}", other: x}
  ownerReferences: [{apiVersion: apps/v1, kind: ReplicaSet, name: web-1, uid: u, controller: true}]
spec:
  serviceAccountName: web
  nodeName: node-1
  initContainers:
  - name: istio-proxy
    image: docker.io/istio/proxyv2:1.31.0
    restartPolicy: Always
    args: [proxy, sidecar]
    env: [{name: ISTIO_META_CLUSTER_ID, value: Kubernetes}, {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}]
    ports: [{name: http-envoy-prom, containerPort: 15090, protocol: TCP}]
  containers:
  - name: web
    image: example.com/web:1
    ports: [{name: http, containerPort: 8080, protocol: TCP}]
status: {phase: Running, podIP: 10.1.0.1, podIPs: [{ip: 10.1.0.1}], conditions: [{type: Ready, status: "True"}]}
---
apiVersion: v1
kind: Pod
metadata:
  name: web-1
  namespace: shop
  generateName: web-
  labels: {app: web}
  annotations: {sidecar.istio.io/status: "{}", other: x}
  ownerReferences: [{apiVersion: apps/v1, kind: ReplicaSet, name: web-1, uid: u, controller: true}]
spec:
  serviceAccountName: web
  nodeName: node-1
  initContainers:
  - name: istio-proxy
    image: docker.io/istio/proxyv2:1.31.0
    restartPolicy: Always
    args: [proxy, sidecar]
    env: [{name: ISTIO_META_CLUSTER_ID, value: Kubernetes}, {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}]
    ports: [{name: http-envoy-prom, containerPort: 15090, protocol: TCP}]
  containers:
  - name: web
    image: example.com/web:1
    ports: [{name: http, containerPort: 8080, protocol: TCP}]
status: {phase: Running, podIP: 10.1.0.2, podIPs: [{ip: 10.1.0.2}], conditions: [{type: Ready, status: "True"}]}
---
apiVersion: v1
kind: Pod
metadata:
  name: web-2
  namespace: shop
  generateName: web-
  labels: {app: web}
  annotations: {sidecar.istio.io/status: "{}", other: x}
  ownerReferences: [{apiVersion: apps/v1, kind: ReplicaSet, name: web-1, uid: u, controller: true}]
spec:
  serviceAccountName: web
  nodeName: node-1
  initContainers:
  - name: istio-proxy
    image: docker.io/istio/proxyv2:1.31.0
    restartPolicy: Always
    args: [proxy, sidecar]
    env: [{name: ISTIO_META_CLUSTER_ID, value: Kubernetes}, {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}]
    ports: [{name: http-envoy-prom, containerPort: 15090, protocol: TCP}]
  containers:
  - name: web
    image: example.com/web:1
    ports: [{name: http, containerPort: 8080, protocol: TCP}]
status: {phase: Running, podIP: 10.1.0.3, podIPs: [{ip: 10.1.0.3}], conditions: [{type: Ready, status: "True"}]}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: istio, namespace: istio-system}
data: {mesh: "rootNamespace: istio-system"}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: of-all, namespace: istio-system}
data: {mesh: "trustDomain: of.all"}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata: {name: web-1, namespace: shop, labels: {kubernetes.io/service-name: web}}
addressType: IPv4
ports: [{name: http, port: 8080, protocol: TCP}]
endpoints: [{addresses: [10.1.0.1], conditions: {ready: true}, nodeName: node-1, targetRef: {kind: Pod, name: web-0, namespace: shop}}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: istiod, namespace: istio-system, labels: {app: istiod}}
spec:
  replicas: 2
  selector: {matchLabels: {app: istiod}}
  template:
    metadata: {labels: {app: istiod}}
    spec:
      containers:
      - name: discovery
        image: docker.io/istio/pilot:1.31.0
        args: [discovery]
        env: [{name: REVISION, value: default}, {name: SHARED_MESH_CONFIG, value: of-all}]
        resources: {requests: {cpu: 500m, memory: 2Gi}}
---
apiVersion: apps/v1
kind: ReplicaSet
metadata: {name: web-1, namespace: shop, ownerReferences: [{apiVersion: apps/v1, kind: Deployment, name: web, uid: u, controller: true}]}
spec: {replicas: 3, selector: {matchLabels: {app: web}}, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: web, image: web}]}}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: s, namespace: shop}
spec: {serviceName: s, selector: {matchLabels: {app: web}}, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: web, image: web}]}}}
---
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: d, namespace: shop}
spec: {selector: {matchLabels: {app: web}}, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: web, image: web}]}}}
---
apiVersion: batch/v1
kind: Job
metadata: {name: j, namespace: shop}
spec: {selector: {matchLabels: {app: web}}, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: web, image: web}]}}}
---
apiVersion: batch/v1
kind: CronJob
metadata: {name: c, namespace: shop}
spec: {schedule: '0 * * * *', jobTemplate: {spec: {selector: {matchLabels: {app: web}}, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: web, image: web}]}}}}}
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata: {name: istio-sidecar-injector, labels: {app: sidecar-injector, istio.io/rev: default}}
webhooks:
- name: rev.namespace.sidecar-injector.istio.io
  admissionReviewVersions: [v1]
  sideEffects: None
  clientConfig: {service: {name: istiod, namespace: istio-system, path: /inject}}
  namespaceSelector: {matchLabels: {istio-injection: enabled}}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: mine, namespace: shop}
spec: {ingressClassName: istio, defaultBackend: {service: {name: web, port: {number: 80}}}}
---
apiVersion: networking.k8s.io/v1
kind: IngressClass
metadata: {name: istio}
spec: {controller: istio.io/ingress-controller}
---
apiVersion: networking.istio.io/v1
kind: ServiceEntry
metadata: {name: x, namespace: shop}
spec: {hosts: [a.com], ports: [{number: 443, name: tls, protocol: TLS}], resolution: DNS}
status: {addresses: [{value: 240.240.0.1, host: a.com}]}
---
apiVersion: networking.istio.io/v1
kind: WorkloadEntry
metadata: {name: x, namespace: shop}
spec: {address: 10.2.0.1}
---
apiVersion: networking.istio.io/v1
kind: WorkloadGroup
metadata: {name: x, namespace: shop}
spec: {template: {serviceAccount: vm}}
---
apiVersion: networking.istio.io/v1
kind: DestinationRule
metadata: {name: x, namespace: shop}
spec: {host: web, subsets: [{name: v1, labels: {version: v1}}]}
---
apiVersion: networking.istio.io/v1
kind: VirtualService
metadata: {name: x, namespace: shop}
spec: {hosts: [web], http: [{timeout: 5s, route: [{destination: {host: web}}]}]}
---
apiVersion: networking.istio.io/v1
kind: Gateway
metadata: {name: x, namespace: shop}
spec: {selector: {istio: ingressgateway}, servers: [{port: {number: 80, name: http, protocol: HTTP}, hosts: ['*']}]}
---
apiVersion: networking.istio.io/v1
kind: Sidecar
metadata: {name: x, namespace: shop}
spec: {egress: [{hosts: ['./*']}]}
---
apiVersion: networking.istio.io/v1alpha3
kind: EnvoyFilter
metadata: {name: x, namespace: shop}
spec: {configPatches: [{applyTo: CLUSTER, patch: {operation: ADD, value: {name: extra}}}]}
---
apiVersion: networking.istio.io/v1beta1
kind: ProxyConfig
metadata: {name: x, namespace: shop}
spec: {concurrency: 2}
---
apiVersion: security.istio.io/v1
kind: PeerAuthentication
metadata: {name: x, namespace: shop}
spec: {mtls: {mode: STRICT}}
---
apiVersion: security.istio.io/v1
kind: RequestAuthentication
metadata: {name: x, namespace: shop}
spec: {jwtRules: [{issuer: a}]}
---
apiVersion: security.istio.io/v1beta1
kind: AuthorizationPolicy
metadata: {name: x, namespace: shop}
spec: {action: ALLOW, rules: [{}]}
---
apiVersion: telemetry.istio.io/v1alpha1
kind: Telemetry
metadata: {name: x, namespace: shop}
spec: {accessLogging: [{providers: [{name: envoy}]}]}
---
apiVersion: extensions.istio.io/v1alpha1
kind: WasmPlugin
metadata: {name: x, namespace: shop}
spec: {url: oci://a, pluginConfig: {a: 1}}
---
apiVersion: gateway.networking.k8s.io/v1beta1
kind: HTTPRoute
metadata: {name: x, namespace: shop}
spec: {}
---
apiVersion: inference.networking.k8s.io/v1
kind: InferencePool
metadata: {name: x, namespace: shop}
spec: {selector: {matchLabels: {app: x}}}
---
apiVersion: v1
kind: Secret
metadata: {name: s, namespace: shop}
