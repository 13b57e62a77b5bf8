# A pod becomes unready, which is no full push to its proxy.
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
  - {lastProbeTime: null, lastTransitionTime: null, status: 'False', type: Ready}
  phase: Running
  podIP: 10.244.0.3
  podIPs:
  - {ip: 10.244.0.3}
