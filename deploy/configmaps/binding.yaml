apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: mesh-audit-configmaps-check
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: mesh-audit-configmaps}
subjects:
  - {kind: ServiceAccount, name: mesh-audit-check, namespace: mesh-audit}
