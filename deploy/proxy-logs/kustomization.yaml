# Lets the daily check name a missing host from the proxies' access logs. Add this directory to the
# components of a kustomization whose resources include the parent directory.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - role.yaml
  - binding.yaml
patches:
  - target: {kind: CronJob, name: mesh-audit.*}
    patch: |
      - op: add
        path: /spec/jobTemplate/spec/template/spec/containers/0/args/-
        value: --proxy-logs
