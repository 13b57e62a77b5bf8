# Creates a repository with two environments, and the jobs of both CI systems.
set -e
git init -q repo && cd repo
for name in staging prod; do
  mkdir -p overlays/$name && sed "s/image: web/&:$name/" ../mesh.yaml > overlays/$name/mesh.yaml
  echo 'resources: [mesh.yaml]' > overlays/$name/kustomization.yaml
done
git add -A && git commit -qm manifests
git checkout -qb change
kubectl-mesh_audit init --ci github
kubectl-mesh_audit init --ci gitlab
git add -A && git commit -qm jobs
