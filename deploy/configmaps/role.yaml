# Optional. With this role, suggest, diff and lint find the hosts that only a ConfigMap names.
# mesh-audit keeps only hosts, ports and keys, but the role grants access to every value in every ConfigMap.
#   kubectl create clusterrolebinding mesh-audit-configmaps --clusterrole=mesh-audit-configmaps --user=USER
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: mesh-audit-configmaps
rules:
  - apiGroups: [""]
    resources: [configmaps]
    verbs: [get, list] # get also reads the mesh configuration of a new Istio revision
