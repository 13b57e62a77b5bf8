# A Lua script for one waypoint.
apiVersion: extensions.istio.io/v1alpha1
kind: TrafficExtension
metadata: {name: new, namespace: team-0}
spec:
  lua: {inlineCode: function envoy_on_request(handle) end}
  targetRefs:
  - {group: gateway.networking.k8s.io, kind: Gateway, name: waypoint}
