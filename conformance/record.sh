#!/usr/bin/env bash
# Records what istiod's own generators send, so that the plugin's ordinary tests
# check fidelity without building Istio: for the demo mesh and random meshes, the
# completed input and the judge's answer, in testdata/oracle/<istio version>/; and
# the answers beside the meshes of testdata/regressions.
# Usage: conformance/record.sh FIRST_SEED LAST_SEED
# The answers of other versions, in folders beside this one's, are kept as they are.
# In each folder, the meshes named gateway-api-* have the Gateway API and Ingresses, and waypoints-* use ambient mode.
# Those named with-pools-* have InferencePools, and with-compliance-* set each COMPLIANCE_POLICY.
# Several tests select meshes by position, so the name of a new family must sort last.
set -euo pipefail
cd "$(dirname "$0")/.."
first=${1:-1} last=${2:-50} bin=conformance/bin
version=1.31
out=testdata/oracle/$version
make -s build
(cd conformance && CGO_ENABLED=0 go build -buildvcs=false -trimpath -o bin/ ./cmd/judge ./cmd/genmesh)
rm -rf "$out" && mkdir -p "$out"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

record() {
  local name=$1
  "$bin/judge" -f "$work/$name.yaml" -repeat 6 -o "$work/$name.json" || return 1
  gzip -9 -n -c "$work/$name.yaml" >"$out/$name.yaml.gz"
  gzip -9 -n -c "$work/$name.json" >"$out/$name.json.gz"
}

bin/kubectl-mesh_audit complete --demo --istio-version $version >"$work/demo.yaml"
record demo
for seed in $(seq "$first" "$last"); do
  name=$(printf 'seed-%04d' "$seed")
  "$bin/genmesh" -seed "$seed" -without gateway.networking.k8s.io >"$work/raw.yaml"
  bin/kubectl-mesh_audit complete -q --istio-version $version -f "$work/raw.yaml" >"$work/$name.yaml" || continue
  record "$name" || echo "not recorded: $name" >&2
done
for seed in $(seq 1 12); do
  name=$(printf 'gateway-api-%04d' "$seed")
  "$bin/genmesh" -families gatewayapi -seed "$seed" >"$work/raw.yaml"
  bin/kubectl-mesh_audit complete -q --istio-version $version -f "$work/raw.yaml" >"$work/$name.yaml" || continue
  record "$name" || echo "not recorded: $name" >&2
done
for seed in 2 11 19 27 33 34; do
  name=$(printf 'waypoints-%04d' "$seed")
  "$bin/genmesh" -ambient -seed "$seed" >"$work/raw.yaml"
  bin/kubectl-mesh_audit complete -q --istio-version $version -f "$work/raw.yaml" >"$work/$name.yaml"
  record "$name"
done
for seed in 1 2 3 4; do
  name=$(printf 'with-pools-%04d' "$seed")
  "$bin/genmesh" -families pools -seed "$seed" >"$work/raw.yaml"
  bin/kubectl-mesh_audit complete -q --istio-version $version -f "$work/raw.yaml" >"$work/$name.yaml"
  record "$name"
done
for seed in 1 2 3; do
  name=$(printf 'with-compliance-%04d' "$seed")
  "$bin/genmesh" -ambient -families compliance,gateways -seed "$seed" >"$work/raw.yaml"
  bin/kubectl-mesh_audit complete -q --istio-version $version -f "$work/raw.yaml" >"$work/$name.yaml"
  record "$name"
done
for mesh in testdata/regressions/*.yaml; do
  [ -e "$mesh" ] || continue
  "$bin/judge" -f "$mesh" -lenient -repeat 6 -o "${mesh%.yaml}.json"
done
