# A pod without a proxy gets a label, so its Service's endpoints are resent.
apiVersion: v1
kind: Pod
metadata:
  annotations: {ambient.istio.io/redirection: enabled}
  generateName: app-0-5cd67d7df8-
  labels: {app: app-0, pod-template-hash: 5cd67d7df8, tier: gold}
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
