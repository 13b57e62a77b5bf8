# Resources that TestOverlay adds to each demo mesh.
apiVersion: v1
kind: Namespace
metadata: {name: NAMESPACE}
---
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: agent, namespace: NAMESPACE}
spec:
  selector: {matchLabels: {app: agent}}
  template:
    metadata: {labels: {app: agent}}
    spec: {containers: [{name: app, image: app, ports: [{containerPort: 8126}]}]}
---
apiVersion: v1
kind: Service
metadata: {name: agent, namespace: NAMESPACE}
spec: {selector: {app: agent}, ports: [{name: http, port: 8126}]}
---
apiVersion: networking.istio.io/v1
kind: DestinationRule
metadata: {name: agent, namespace: NAMESPACE}
spec: {host: agent, trafficPolicy: {loadBalancer: {simple: RANDOM}}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: queue, namespace: NAMESPACE}
spec:
  replicas: 2
  selector: {matchLabels: {app: queue}}
  template:
    metadata: {labels: {app: queue, sidecar.istio.io/inject: "true"}}
    spec: {serviceAccount: queue, containers: [{name: app, image: app}]}
---
apiVersion: batch/v1
kind: Job
metadata: {name: migrate, namespace: NAMESPACE}
spec:
  parallelism: 1
  template:
    spec: {restartPolicy: Never, serviceAccountName: default, containers: [{name: app, image: app}]}
---
apiVersion: v1
kind: Pod
metadata: {name: debug, namespace: NAMESPACE, labels: {sidecar.istio.io/inject: "true"}}
spec: {serviceAccountName: default, containers: [{name: app, image: app}]}
---
apiVersion: v1
kind: Service
metadata: {name: legacy, namespace: NAMESPACE}
spec: {ports: [{name: tcp, port: 1521}]}
---
apiVersion: v1
kind: Endpoints
metadata: {name: legacy, namespace: NAMESPACE}
subsets: [{addresses: [{ip: 192.0.2.1}], ports: [{name: tcp, port: 1521}]}]
---
apiVersion: v1
kind: LimitRange
metadata: {name: storage, namespace: NAMESPACE}
spec: {limits: [{type: PersistentVolumeClaim, max: {storage: 1Gi}}]}
