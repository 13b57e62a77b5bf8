# ztunnel is notified of a policy that only a waypoint enforces.
apiVersion: security.istio.io/v1
kind: AuthorizationPolicy
metadata: {name: new, namespace: team-0}
spec:
  rules:
  - to:
    - operation:
        methods: [GET]
  targetRefs:
  - {group: '', kind: Service, name: app-0}
