#!/usr/bin/env bash
# Records istiod's output for random multicluster meshes, for make test.
# Usage: conformance/record-clusters.sh VERSION DIRECTORY_OF_PROGRAMS, as in make conformance-record
set -euo pipefail
cd "$(dirname "$0")/.."
version=$1 bin=$2
# The seeds of sidecar meshes have no Gateway API gateways, so they need no completion.
if [ "$version" = 1.31 ]; then
  out=testdata/multicluster
  sidecar_seeds=(1 2 3 4 6 9 13 23 29 31 33 1225015)
  ambient_seeds=(1 3 6 1550023 1550027)
else
  out=testdata/multicluster-$version
  sidecar_seeds=(2 33)
  ambient_seeds=(1 3 6 1611026)
fi
rm -rf "$out"
for seed in "${sidecar_seeds[@]}"; do
  "$bin/genmesh" -clusters -seed "$seed" -o "$out"
done
for seed in "${ambient_seeds[@]}"; do
  "$bin/genmesh" -clusters -ambient -seed "$seed" -o "$out"
done
# In ambient mode, every pod is a workload record, including the one that completion adds for istiod.
for file in "$out"/ambient-*/*.yaml; do
  completed=$(bin/kubectl-mesh_audit complete -q -f "$file")
  printf '%s\n' "$completed" >"$file"
done
for mesh in "$out"/*; do
  remotes=()
  for file in "$mesh"/remote-*.yaml; do
    name=$(basename "$file" .yaml)
    remotes+=(-remote "${name#remote-}=$file")
  done
  "$bin/judge" -f "$mesh/local.yaml" "${remotes[@]}" -repeat 3 -o "$mesh/istiod.json"
  gzip -9 -n "$mesh"/*
done
