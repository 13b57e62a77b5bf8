#!/usr/bin/env bash
# Records what istiod sends to connected proxies after each change in testdata/pushes, for make test.
# A change applies to the base.yaml in its directory. Its resources are added, or replace those of the same name.
# A comment "# delete: KIND/NAMESPACE/NAME" removes a resource.
# Usage: conformance/record-pushes.sh VERSION DIRECTORY_OF_PROGRAMS [CHANGE.yaml ...]
set -euo pipefail
cd "$(dirname "$0")/.."
version=$1 judge=$2/judge
shift 2
if [ $# -eq 0 ]; then
  set -- $(find testdata/pushes -name '*.yaml' ! -name base.yaml)
fi
for change in "$@"; do
  base=$(dirname "$change")/base.yaml
  gone=()
  while read -r key; do gone+=(-without "$key"); done < <(sed -n 's/^# delete: //p' "$change")
  "$judge" -f "$base" -then "$base" -then "$change" "${gone[@]}" -o "${change%.yaml}@$version.json"
done
