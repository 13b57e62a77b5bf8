# The converted policy for ztunnel makes istiod resend listeners.
apiVersion: security.istio.io/v1
kind: PeerAuthentication
metadata: {name: new, namespace: team-0}
spec:
  mtls: {mode: STRICT}
