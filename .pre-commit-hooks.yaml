- id: mesh-audit
  name: mesh-audit
  description: Fail if the commit breaks a request, or adds a route that cannot work, in an environment of .mesh-audit.yaml.
  language: golang
  # The head is the index, because the working tree can have untracked files. "pre-commit run --from-ref" sets the base.
  # With --report-dir, diff runs as a job: it has the conditions of the settings, or else lost and unreachable.
  entry: >-
    sh -ec '
    [ -e .mesh-audit.yaml ] || echo "mesh-audit: .mesh-audit.yaml is missing. Run kubectl mesh-audit init, or add -f to the args of the hook." >&2;
    staged=$(git -c user.name=mesh-audit -c user.email=mesh-audit commit-tree --no-gpg-sign -p HEAD -m staged "$(git write-tree)");
    base=$(git merge-base "${PRE_COMMIT_FROM_REF:-HEAD}" HEAD);
    reports=$(mktemp -d);
    trap "rm -r \"\$reports\"" EXIT;
    kubectl-mesh_audit diff --quiet --base "git:$base" --head "git:$staged" --report-dir "$reports" "$@"' mesh-audit
  pass_filenames: false
  always_run: true # pre-commit does not count deleted files as changed
  stages: [pre-commit, manual]
  minimum_pre_commit_version: "3.2.0"
