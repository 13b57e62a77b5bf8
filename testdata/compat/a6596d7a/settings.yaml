# yaml-language-server: $schema=https://github.com/mesh-audit/mesh-audit/raw/main/docs/settings.schema.json
# Settings for kubectl mesh-audit: https://github.com/mesh-audit/mesh-audit/blob/main/docs/configuration.md
fail-on: [lost, unreachable]
accepted: .mesh-audit/accepted
default-environment: default
environments:
  default:
    filename:
      - bootstrap
    recursive: true
    traffic: [.mesh-audit/traffic/default.json] # suggest --update saves the traffic data here
