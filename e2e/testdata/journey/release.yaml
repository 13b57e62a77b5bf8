---
apiVersion: source.toolkit.fluxcd.io/v1
kind: HelmRepository
metadata: {name: NAME, namespace: NAMESPACE}
spec: {url: 'CHARTS'}
---
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata: {name: NAME, namespace: NAMESPACE}
spec:
  interval: 10m
  chart:
    spec:
      chart: service
      version: 1.0.0
      sourceRef: {kind: HelmRepository, name: NAME}
