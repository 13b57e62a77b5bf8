apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: mesh-audit-proxy-logs-check
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: mesh-audit-proxy-logs}
subjects:
  - {kind: ServiceAccount, name: mesh-audit-check, namespace: mesh-audit}
