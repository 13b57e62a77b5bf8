# A second sidecar, in another namespace.
apiVersion: v1
kind: Pod
metadata: {name: other-0, namespace: web, creationTimestamp: '2024-03-01T08:00:00Z', labels: {app: other}}
spec:
  serviceAccountName: default
  nodeName: n3
  containers:
  - name: istio-proxy
    image: docker.io/istio/proxyv2:1.31.0
    args: [proxy, sidecar, --domain, $(POD_NAMESPACE).svc.cluster.local]
    env: [{name: POD_NAME, value: other-0}, {name: POD_NAMESPACE, value: web}, {name: INSTANCE_IP, value: 10.8.7.7}]
status: {phase: Running, podIP: 10.8.7.7, podIPs: [{ip: 10.8.7.7}]}
