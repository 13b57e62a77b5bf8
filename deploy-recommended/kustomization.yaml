# The daily check, with the access that lets it name a missing host. See docs/after-rollout.md.
# These roles expose the logs of every container and the values of every ConfigMap. ../deploy alone has neither.
# This directory is outside ../deploy, because Kustomize does not accept a parent directory as a resource.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../deploy
components:
  - ../deploy/proxy-logs
  - ../deploy/configmaps
