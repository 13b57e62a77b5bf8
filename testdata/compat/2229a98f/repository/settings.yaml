fail-on: [lost, unreachable, size>23kB]
accepted: .mesh-audit/accepted
default-environment: prod
environments:
  prod:
    filename: [mesh]
    istio-version: 1.31.0
    traffic: [.mesh-audit/traffic/prod.json]
