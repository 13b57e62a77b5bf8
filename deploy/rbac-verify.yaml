# Additional permissions for "verify --live", which reads listeners, routes, clusters and endpoints
# from Envoy's admin port 15000. Port forwarding grants full access to that admin interface,
# so bind this role only in the namespaces that need it:
#   kubectl -n shop create rolebinding mesh-audit-verify --clusterrole=mesh-audit-verify --user=USER
#
# Port forwarding uses WebSocket (get, and since Kubernetes 1.35 also create) and falls back to SPDY (create).
# mesh-audit can use pods/exec instead. This role omits it because it allows running any command.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: mesh-audit-verify
rules:
  - apiGroups: [""]
    resources: [pods/portforward]
    verbs: [get, create]
