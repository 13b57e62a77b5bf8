# Part of kustomization.yaml. Install it with: kubectl apply -k deploy
apiVersion: v1
kind: Namespace
metadata:
  name: mesh-audit
  labels:
    istio-injection: disabled
    pod-security.kubernetes.io/enforce: restricted
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: mesh-audit
  namespace: mesh-audit
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: mesh-audit
  namespace: mesh-audit
spec:
  schedule: "17 6 * * *"
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 0 # another attempt would have the same finding
      activeDeadlineSeconds: 3600
      ttlSecondsAfterFinished: 259200 # 3 days; alerts on a failed Job last until it is deleted
      template:
        metadata:
          labels:
            app.kubernetes.io/name: mesh-audit
            sidecar.istio.io/inject: "false"
            istio.io/dataplane-mode: none
        spec:
          serviceAccountName: mesh-audit
          restartPolicy: Never
          securityContext:
            runAsNonRoot: true # the image has a numeric user, and OpenShift assigns its own
            seccompProfile:
              type: RuntimeDefault
          containers:
            - name: check
              image: ghcr.io/mesh-audit/mesh-audit:v0.1.0
              args: [suggest, --check, --prometheus, auto]
              terminationMessagePolicy: FallbackToLogsOnError
              resources:
                requests: {cpu: 100m, memory: 512Mi}
                limits: {cpu: "2", memory: 2Gi}
              securityContext:
                allowPrivilegeEscalation: false
                readOnlyRootFilesystem: true
                capabilities:
                  drop: [ALL]
---
# GET requests to the usual Services of Prometheus, whose namespace varies. For any other Service, bind the Role
# that "kubectl mesh-audit rbac --prometheus auto" prints.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: mesh-audit-prometheus
rules:
  - apiGroups: [""]
    resources: [services/proxy]
    resourceNames:
      - http:prometheus:9090 # Istio's addon
      - http:prometheus-server:80 # the prometheus chart
      - http:prometheus-k8s:9090 # kube-prometheus
      - http:kube-prometheus-stack-prometheus:9090
      - http:prometheus-kube-prometheus-prometheus:9090
    verbs: [get]
  # The replicas of kube-prometheus, which do not fill each other's gaps.
  - apiGroups: [""]
    resources: [pods/proxy]
    resourceNames: [http:prometheus-k8s-0:9090, http:prometheus-k8s-1:9090]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: mesh-audit-prometheus
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: mesh-audit-prometheus}
subjects:
  - {kind: ServiceAccount, name: mesh-audit, namespace: mesh-audit}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: mesh-audit
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: mesh-audit}
subjects:
  - {kind: ServiceAccount, name: mesh-audit, namespace: mesh-audit}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: mesh-audit
  namespace: istio-system
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: mesh-audit}
subjects:
  - {kind: ServiceAccount, name: mesh-audit, namespace: mesh-audit}
