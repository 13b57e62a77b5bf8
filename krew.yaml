# Template for the krew manifest. "make dist" adds the version, homepage and platforms and writes dist/mesh-audit.yaml.
apiVersion: krew.googlecontainertools.github.com/v1alpha2
kind: Plugin
metadata:
  name: mesh-audit
spec:
  shortDescription: Measure and shrink Istio proxy configuration
  description: |
    Shows which configuration istiod sends to each proxy and what it costs,
    from a live cluster or from manifests. Generates Sidecar resources that
    reduce it, and shows which requests a change would break.
    It never writes to the cluster or reads its Secrets.
  caveats: |
    To print the required RBAC roles, run: kubectl mesh-audit rbac
    To enable tab completion, run: kubectl mesh-audit completion install
