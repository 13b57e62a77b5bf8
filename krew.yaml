# Template for the krew manifest. "make dist" adds the version and platforms and writes dist/mesh-audit.yaml.
apiVersion: krew.googlecontainertools.github.com/v1alpha2
kind: Plugin
metadata:
  name: mesh-audit
spec:
  homepage: https://github.com/mesh-audit/mesh-audit
  shortDescription: Find what an Istio change will break
  description: |
    Predicts the Envoy configuration that istiod sends to each proxy, from a
    live cluster or from manifests. Shows which requests a change breaks,
    finds misconfigurations and estimates istiod's memory needs.
    It never writes to the cluster or reads its Secrets.
  caveats: |
    To print the required RBAC roles, run: kubectl mesh-audit rbac
    To enable tab completion, run: kubectl mesh-audit completion install
