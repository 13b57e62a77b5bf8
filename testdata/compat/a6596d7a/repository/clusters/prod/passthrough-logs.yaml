apiVersion: telemetry.istio.io/v1
kind: Telemetry
metadata: {name: passthrough-logs, namespace: "istio-system"}
spec:
  accessLogging:
  - providers: [{name: envoy}]
    match: {mode: CLIENT}
    filter:
      expression: xds.route_name == 'block_all' || xds.cluster_name in
        ['PassthroughCluster', 'BlackHoleCluster', 'AllowAnyDynamicDNSCluster']
