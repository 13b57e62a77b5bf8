# istiod ignores this policy, because the namespace has an older one.
apiVersion: security.istio.io/v1
kind: PeerAuthentication
metadata: {name: second, namespace: pay, creationTimestamp: '2026-01-02T00:00:00Z'}
spec:
  mtls: {mode: STRICT}
