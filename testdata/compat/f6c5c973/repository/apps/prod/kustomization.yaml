resources:
- ../base
- shop-sidecars.yaml
- stock-sidecars.yaml
- ledger-sidecars.yaml
- billing-sidecars.yaml
