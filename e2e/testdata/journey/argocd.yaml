apiVersion: argoproj.io/v1alpha1
kind: Application
metadata: {name: apps-ENVIRONMENT, namespace: argocd}
spec:
  project: default
  source:
    repoURL: https://git.example.com/deploy.git
    targetRevision: main
    path: apps/ENVIRONMENT
  destination: {name: ENVIRONMENT}
  syncPolicy:
    automated: {prune: true, selfHeal: true}
