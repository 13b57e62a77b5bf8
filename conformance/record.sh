#!/usr/bin/env bash
# Records istiod's output, so that make test compares predictions with it without building Istio.
# It writes each completed mesh and its output to testdata/oracle/VERSION, and updates that version's output in testdata/regressions.
# Usage: conformance/record.sh VERSION DIRECTORY_OF_PROGRAMS, as in make conformance-record
# Several tests select meshes by position, so the name of a new family must sort last.
set -euo pipefail
cd "$(dirname "$0")/.."
version=$1 bin=$2
out=testdata/oracle/$version
mkdir -p "$out"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# Usage: record NAME INPUT_FLAG...
record() {
  local name=$1
  bin/kubectl-mesh_audit complete -q --istio-version "$version.0" "${@:2}" >"$work/$name.yaml"
  "$bin/judge" -f "$work/$name.yaml" -repeat 6 -o "$work/$name.json"
  gzip -9 -n -c "$work/$name.yaml" >"$out/$name.yaml.gz"
  gzip -9 -n -c "$work/$name.json" >"$out/$name.json.gz"
}

# Usage: record_family NAME SEEDS GENMESH_FLAG...
record_family() {
  local family=$1 seeds=$2 seed
  rm -f "$out/$family"-*
  for seed in $seeds; do
    "$bin/genmesh" -seed "$seed" "${@:3}" >"$work/raw.yaml"
    record "$(printf '%s-%04d' "$family" "$seed")" -f "$work/raw.yaml"
  done
}

# Other tests also use the meshes of 1.31 as their input, so that version has more of them.
if [ "$version" = 1.31 ]; then
  record demo --demo
  record_family seed "$(seq 50)" -without gateway.networking.k8s.io
  record_family gateway-api "$(seq 12)" -families gatewayapi
else
  record_family seed "$(seq 2)" -without gateway.networking.k8s.io
  record_family with-gateway-api "$(seq 4)" -families gatewayapi
fi
record_family waypoints '2 11 19 27 33 34' -ambient
record_family with-pools "$(seq 4)" -families pools
record_family with-compliance "$(seq 3)" -ambient -families compliance,gateways

for recording in $(grep -l "\"istioVersion\": *\"$version\"" testdata/regressions/*.json); do
  "$bin/judge" -f "${recording%.json}.yaml" -lenient -repeat 6 -o "$recording"
done
