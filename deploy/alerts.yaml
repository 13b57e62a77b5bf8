# Alerts for the first minutes after a workload starts to use a host that its Sidecar omits. See docs/after-rollout.md.
# Set the namespace and labels that your Prometheus selects. Without the Prometheus Operator, spec is a rule file.
#
# Each alert compares the last 10 minutes with the 8 days that ended an hour ago. The comparison ignores pods, so a restart
# changes nothing. It tests for the presence of a series, because rate() misses a counter that starts at 1.
# The last line of each alert silences it while a new Prometheus has no history.
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: mesh-audit
  namespace: istio-system
spec:
  groups:
    - name: mesh-audit-sidecars
      interval: 1m
      rules:
        # The third and fourth selectors find traffic without a Service if Telemetry removes destination_service_name,
        # or if ALLOW_ANY_DYNAMIC_DNS uses its own cluster. Only a Service's hostname is kept: external hosts can vary without limit.
        - record: workload:mesh_audit_passthrough:offset1h
          expr: |
            group by (cluster, source_workload_namespace, source_workload, host) (label_replace(
              last_over_time(istio_requests_total{reporter="source",
                destination_service_name=~"(Passthrough|BlackHole)Cluster"}[1h] offset 1h)
              or last_over_time(istio_tcp_connections_opened_total{reporter="source",
                destination_service_name=~"(Passthrough|BlackHole)Cluster"}[1h] offset 1h)
              or last_over_time(istio_requests_total{reporter="source",
                destination_service_namespace="unknown", destination_service!="unknown",
                response_flags!~"NR|NC|FI", response_code!~"3.."}[1h] offset 1h)
              or last_over_time(istio_tcp_connections_opened_total{reporter="source",
                destination_service_namespace="unknown", destination_service_name=""}[1h] offset 1h),
              "host", "$1", "destination_service", "(.+[.]svc)([.:].*)?"))
        - alert: IstioNewPassthroughTraffic
          expr: |
            group by (cluster, source_workload_namespace, source_workload, host) (label_replace(
              last_over_time(istio_requests_total{reporter="source",
                destination_service_name=~"(Passthrough|BlackHole)Cluster"}[10m])
              or last_over_time(istio_tcp_connections_opened_total{reporter="source",
                destination_service_name=~"(Passthrough|BlackHole)Cluster"}[10m])
              or last_over_time(istio_requests_total{reporter="source",
                destination_service_namespace="unknown", destination_service!="unknown",
                response_flags!~"NR|NC|FI", response_code!~"3.."}[10m])
              or last_over_time(istio_tcp_connections_opened_total{reporter="source",
                destination_service_namespace="unknown", destination_service_name=""}[10m]),
              "host", "$1", "destination_service", "(.+[.]svc)([.:].*)?"))
            unless last_over_time(workload:mesh_audit_passthrough:offset1h[8d])
            unless on () (group(up) unless group(up offset 70m))
          for: 2m
          labels:
            severity: warning
          annotations:
            summary: >-
              {{ $labels.source_workload_namespace }}/{{ $labels.source_workload }} started to send passthrough or black hole
              traffic{{ with $labels.host }} to {{ . }}{{ end }}.
            description: |
              A Sidecar might omit the host. To add it to your file of Sidecars, run:
                kubectl logs -n {{ $labels.source_workload_namespace }} -l security.istio.io/tlsMode=istio -c istio-proxy --prefix --tail=-1 > access.log
                kubectl mesh-audit suggest --prometheus auto --traffic access.log --update sidecars.yaml
                kubectl apply -f sidecars.yaml
              If access logs are off, start with: kubectl mesh-audit suggest --check --prometheus auto
        # Passthrough has no mutual TLS. A PERMISSIVE server therefore names the Service, even if the client cannot.
        - record: workload:mesh_audit_plaintext:offset1h
          expr: |
            group by (cluster, source_workload_namespace, source_workload, destination_service) (
              last_over_time(istio_requests_total{reporter="destination",
                connection_security_policy="none"}[1h] offset 1h)
              or last_over_time(istio_tcp_connections_opened_total{reporter="destination",
                connection_security_policy="none"}[1h] offset 1h))
        - alert: IstioNewPlaintextTraffic
          expr: |
            group by (cluster, source_workload_namespace, source_workload, destination_service) (
              last_over_time(istio_requests_total{reporter="destination",
                connection_security_policy="none"}[10m])
              or last_over_time(istio_tcp_connections_opened_total{reporter="destination",
                connection_security_policy="none"}[10m]))
            unless last_over_time(workload:mesh_audit_plaintext:offset1h[8d])
            unless on () (group(up) unless group(up offset 70m))
          for: 2m
          labels:
            severity: info
          annotations:
            summary: "{{ $labels.destination_service }} started to receive plaintext traffic from {{ $labels.source_workload }}."
            description: "A Sidecar might omit the host. To find it, run: kubectl mesh-audit suggest --check --prometheus auto"
