# Alerts for the first minutes after a workload starts to use a host that its Sidecar omits. See docs/after-rollout.md.
# Route them to tickets, not to a pager: a TCP health check or a syslog connection looks the same.
# Set the namespace and labels that your Prometheus selects. Without the Prometheus Operator, spec is a rule file.
#
# Each alert compares the present with the 8 days that ended an hour ago. The comparison ignores pods, so a restart
# changes nothing. The last line of each alert silences it while there is no history.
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
        # Each second selector finds traffic without a Service if Telemetry removes destination_service_name,
        # or if ALLOW_ANY_DYNAMIC_DNS uses its own cluster. The byte counter applies only if the store lacks the connection counter.
        - record: pod:mesh_audit_passthrough:sum
          labels: {protocol: tcp, counter: sent}
          expr: |
            sum by (cluster, instance, pod, source_workload_namespace, source_workload) (
              istio_tcp_connections_opened_total{reporter="source", destination_service_name=~"(Passthrough|BlackHole)Cluster"}
              or istio_tcp_connections_opened_total{reporter="source", destination_service_namespace="unknown", destination_service_name=""}
              or istio_tcp_received_bytes_total{reporter="source", destination_service_name=~"(Passthrough|BlackHole)Cluster"})
        # A refused connection gets no bytes back, unless a STRICT sidecar answers a TLS client with its certificate.
        - record: pod:mesh_audit_passthrough:sum
          labels: {protocol: tcp, counter: answered}
          expr: |
            sum by (cluster, instance, pod, source_workload_namespace, source_workload) (
              istio_tcp_sent_bytes_total{reporter="source", destination_service_name="PassthroughCluster"}
              or istio_tcp_sent_bytes_total{reporter="source", destination_service_namespace="unknown", destination_service_name=""})
        # Only a Host header that can name a Service is kept, such as cart, pay.billing or db.data.svc. Others can vary without limit.
        - record: pod:mesh_audit_passthrough:sum
          labels: {protocol: http, counter: sent}
          expr: |
            sum by (cluster, instance, pod, source_workload_namespace, source_workload, host) (label_replace(
              istio_requests_total{reporter="source", destination_service_name=~"(Passthrough|BlackHole)Cluster"}
              or istio_requests_total{reporter="source", destination_service_namespace="unknown", destination_service!="unknown",
                response_flags!~"NR|NC|FI", response_code!~"3.."},
              "host", "$1$2", "destination_service", "unknown|(.+[.]svc)(?:[.:].*)?|([^.:]+(?:[.][^.:]+)?)(?::.*)?"))
        - record: pod:mesh_audit_passthrough:sum
          labels: {protocol: http, counter: answered}
          expr: |
            sum by (cluster, instance, pod, source_workload_namespace, source_workload, host) (label_replace(
              istio_requests_total{reporter="source", destination_service_name="PassthroughCluster",
                response_flags=~"-|", response_code!~"0|503|"}
              or istio_requests_total{reporter="source", destination_service_namespace="unknown", destination_service_name!="BlackHoleCluster",
                response_flags=~"-|", response_code!~"0|50[23]|"},
              "host", "$1$2", "destination_service", "unknown|(.+[.]svc)(?:[.:].*)?|([^.:]+(?:[.][^.:]+)?)(?::.*)?"))
        # The counters that are new or changed in the last 10 minutes. rate() would miss a counter that starts at 1.
        - record: workload:mesh_audit_passthrough:growing
          expr: |
            group without (instance, pod) (
              last_over_time(pod:mesh_audit_passthrough:sum[10m]) > 0
              unless last_over_time(pod:mesh_audit_passthrough:sum[10m]) == last_over_time(pod:mesh_audit_passthrough:sum[1d] offset 10m))
        # A .svc host is certainly in the mesh, so its passthrough traffic counts even if it is answered.
        - record: workload:mesh_audit_passthrough:failing
          expr: |
            group without (protocol, counter) (
              workload:mesh_audit_passthrough:growing{counter="sent"}
              unless ignoring (counter) workload:mesh_audit_passthrough:growing{counter="answered", host!~".+[.]svc"})
        - record: prometheus:mesh_audit_rules:up
          expr: group(up)
        # Three evaluations give a slow server time to respond.
        - alert: IstioNewPassthroughTraffic
          expr: |
            count_over_time(workload:mesh_audit_passthrough:failing[1h]) >= 3
            unless count_over_time(workload:mesh_audit_passthrough:failing[8d] offset 1h) >= 3
            unless on () (prometheus:mesh_audit_rules:up unless last_over_time(prometheus:mesh_audit_rules:up[8d] offset 70m))
          labels:
            severity: warning
          annotations:
            summary: >-
              {{ $labels.source_workload_namespace }}/{{ $labels.source_workload }} started to send passthrough or black hole
              traffic{{ with $labels.host }} to {{ . }}{{ end }}.
            description: |
              A Sidecar might omit the host. To add it, run this command in the directory that has your Sidecars:
                kubectl mesh-audit suggest --settings none -n {{ $labels.source_workload_namespace }} --prometheus auto --proxy-logs --add-only --update .
              Then deploy the file that the command changes.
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
            description: "A Sidecar might omit the host. To find it, run: kubectl mesh-audit suggest --check --prometheus auto --proxy-logs"
