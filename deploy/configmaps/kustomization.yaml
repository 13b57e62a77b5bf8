# Lets the daily check find the hosts that only a ConfigMap names. Add this directory to the
# components of a kustomization whose resources include the parent directory.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - role.yaml
  - binding.yaml
