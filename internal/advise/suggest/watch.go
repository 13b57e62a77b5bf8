package suggest

// watchQuery is the PromQL for traffic that might go to a host that a Sidecar omits. deploy/alerts.yaml explains the selectors.
// Each metric has its own, because Google's managed Prometheus rejects a regular expression for the metric name.
const watchQuery = `sum by (reporter, source_workload_namespace, source_workload, destination_service) (
  istio_requests_total{reporter="source", destination_service_name=~"(Passthrough|BlackHole)Cluster"}
  or istio_tcp_connections_opened_total{reporter="source", destination_service_name=~"(Passthrough|BlackHole)Cluster"}
  or istio_tcp_received_bytes_total{reporter="source", destination_service_name=~"(Passthrough|BlackHole)Cluster"}
  or istio_requests_total{reporter="source", destination_service_namespace="unknown", destination_service!="unknown",
    response_flags!~"NR|NC|FI", response_code!~"3.."}
  or istio_tcp_connections_opened_total{reporter="source", destination_service_namespace="unknown", destination_service_name=""}
  or istio_requests_total{reporter="destination", connection_security_policy="none"}
  or istio_tcp_connections_opened_total{reporter="destination", connection_security_policy="none"}
)`
