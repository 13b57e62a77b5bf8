- id: mesh-audit
  name: mesh-audit
  description: Fail if the commit breaks a request in an environment of .mesh-audit.yaml.
  language: golang
  entry: kubectl-mesh_audit diff --quiet
  args: [--base=HEAD, --fail-on=lost]
  pass_filenames: false
  always_run: true # pre-commit does not count deleted files as changed
  stages: [pre-commit, manual]
  minimum_pre_commit_version: "3.2.0"
