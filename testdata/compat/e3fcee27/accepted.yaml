apiVersion: mesh-audit/v1alpha1
kind: AcceptedChange
reason: The archive is retired, and the vault replaces the ledger.
environments: [default]
requests:
- host: archive.data.svc.cluster.local
  port: 80
  from: [shop/web]
  only: [/]
  outcome: 503 DirectResponse
- host: ledger.data.svc.cluster.local
  port: 80
  from: ['*']
  only: [/]
  outcome: unknown after edit eb62c3d9dad1
- host: vault.data.svc.cluster.local
  port: 80
  from: ['*']
  only: [/]
  outcome: unknown after edit 2ab47b114eac
