# A daily check that the cluster's Sidecars import every host in use. See docs/after-rollout.md.
# alerts.yaml is not included, because it requires the Prometheus Operator.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
# The suffix separates these roles from those that people use.
nameSuffix: -check
resources:
  - rbac.yaml
  - check.yaml
patches:
  # The check does not need istiod's scaling settings. Add istio-REVISION for each revision.
  - patch: |
      apiVersion: rbac.authorization.k8s.io/v1
      kind: Role
      metadata:
        name: mesh-audit
        namespace: istio-system
      rules:
        - apiGroups: [""]
          resources: [configmaps]
          resourceNames: [istio]
          verbs: [get]
