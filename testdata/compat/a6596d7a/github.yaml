# Checks every environment in .mesh-audit.yaml.
name: mesh-audit
on:
  pull_request:
  merge_group:
  push:
    branches: [main, master] # pull requests share only the charts that the default branch has cached
permissions:
  contents: read
  pull-requests: write # to comment
jobs:
  mesh-audit:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v6
      # This is a development build, so the job compiles mesh-audit from commit a6596d7a8c57, which must be published.
      - uses: actions/setup-go@v6
        with: {go-version: stable, cache: false}
      - uses: mesh-audit/mesh-audit@a6596d7a8c57e6b4cfdb9242fb3b8bdf46e11504
        with:
          version: "a6596d7a8c57e6b4cfdb9242fb3b8bdf46e11504"
          allow-network: known
