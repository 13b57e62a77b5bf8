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
      # This is a development build, so the job compiles mesh-audit from commit f6c5c973ba7e, which must be published.
      - uses: actions/setup-go@v6
        with: {go-version: stable, cache: false}
      - uses: mesh-audit/mesh-audit@f6c5c973ba7e5a9600b2bea5f66589c500730c81
        with:
          version: "f6c5c973ba7e5a9600b2bea5f66589c500730c81"
          allow-network: known
