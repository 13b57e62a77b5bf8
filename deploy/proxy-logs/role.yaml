# Optional. With this role, suggest --proxy-logs finds the hosts that only the proxies' access logs name.
# mesh-audit reads only the istio-proxy container, but the role grants access to the logs of every container.
#   kubectl create clusterrolebinding mesh-audit-proxy-logs --clusterrole=mesh-audit-proxy-logs --user=USER
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: mesh-audit-proxy-logs
rules:
  - apiGroups: [""]
    resources: [pods/log]
    verbs: [get]
