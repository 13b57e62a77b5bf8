#!/usr/bin/env bash
# Records istiod's output for random multicluster meshes in testdata/multicluster, for make test.
# Usage: conformance/record-clusters.sh, after make conformance-build
set -euo pipefail
cd "$(dirname "$0")/.."
bin=${CONFORMANCE_BIN:-conformance/bin}
out=testdata/multicluster
rm -rf "$out"
# These seeds have no Gateway API gateways, so they need no completion.
for seed in 1 2 3 4 6 9 13 23 29 31 33 1225015; do
  "$bin/genmesh" -clusters -seed "$seed" -o "$out"
done
for seed in 1 3 6 1550023 1550027; do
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
