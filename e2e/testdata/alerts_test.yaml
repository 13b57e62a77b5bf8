# promtool's tests of deploy/alerts.yaml. A test without exp_alerts expects none.
rule_files: [rules.yaml]
evaluation_interval: 1m
tests:
  - name: one new connection
    interval: 1m
    input_series:
      - {series: up, values: 1x220}
      - series: 'istio_tcp_connections_opened_total{reporter="source", source_workload_namespace="shop", source_workload="web",
          destination_service_name="PassthroughCluster"}'
        values: _x120 1x100
    alert_rule_test:
      - {eval_time: 119m, alertname: IstioNewPassthroughTraffic}
      - eval_time: 123m
        alertname: IstioNewPassthroughTraffic
        exp_alerts: &web
          - exp_labels: {source_workload_namespace: shop, source_workload: web, severity: warning}
            exp_annotations:
              summary: shop/web started to send passthrough or black hole traffic.
              description: &advice |
                A Sidecar might omit the host. To add it, run this command in the directory that has your Sidecars:
                  kubectl mesh-audit suggest --settings none -n shop --prometheus auto --proxy-logs --add-only --update .
                Then deploy the file that the command changes.
      - {eval_time: 175m, alertname: IstioNewPassthroughTraffic, exp_alerts: *web}
      - {eval_time: 185m, alertname: IstioNewPassthroughTraffic}
  - name: a store with only the byte counters
    interval: 1m
    input_series:
      - series: 'istio_tcp_received_bytes_total{reporter="source", source_workload_namespace="shop", source_workload="web",
          destination_service_name="PassthroughCluster"}'
        values: _x120 158x100
    alert_rule_test:
      - {eval_time: 123m, alertname: IstioNewPassthroughTraffic, exp_alerts: *web}
  - name: a black hole, from a pod that is scraped once
    interval: 1m
    input_series:
      - series: 'istio_requests_total{reporter="source", source_workload_namespace="shop", source_workload="web",
          destination_service_name="BlackHoleCluster"}'
        values: _x120 1 stale
    alert_rule_test:
      - {eval_time: 123m, alertname: IstioNewPassthroughTraffic, exp_alerts: *web}
  - name: always passthrough, with a new Prometheus, a counter reset, a new pod and a pause of three hours
    interval: 1m
    input_series:
      - {series: up, values: 1x220}
      - series: 'istio_tcp_connections_opened_total{reporter="source", source_workload_namespace="shop", source_workload="web",
          destination_service_name="PassthroughCluster", pod="a"}'
        values: 1+1x89 1+1x29 stale
      - series: 'istio_tcp_connections_opened_total{reporter="source", source_workload_namespace="shop", source_workload="web",
          destination_service_name="PassthroughCluster", pod="b"}'
        values: _x125 1+1x30 stale
      - series: 'istio_tcp_connections_opened_total{reporter="source", source_workload_namespace="shop", source_workload="web",
          destination_service_name="PassthroughCluster", pod="c"}'
        values: _x340 1+1x30
    alert_rule_test:
      - {eval_time: 5m, alertname: IstioNewPassthroughTraffic}
      - {eval_time: 73m, alertname: IstioNewPassthroughTraffic}
      - {eval_time: 95m, alertname: IstioNewPassthroughTraffic}
      - {eval_time: 130m, alertname: IstioNewPassthroughTraffic}
      - {eval_time: 185m, alertname: IstioNewPassthroughTraffic}
      - {eval_time: 345m, alertname: IstioNewPassthroughTraffic}
  - name: always passthrough, then a new external host and a new Service
    interval: 1m
    input_series:
      - series: 'istio_tcp_connections_opened_total{reporter="source", source_workload_namespace="shop", source_workload="web",
          destination_service_name="PassthroughCluster"}'
        values: 1+1x200
      - series: 'istio_requests_total{reporter="source", source_workload_namespace="shop", source_workload="web",
          destination_service_name="PassthroughCluster", destination_service="example.com", response_code="200"}'
        values: _x120 1x100
      - series: 'istio_requests_total{reporter="source", source_workload_namespace="shop", source_workload="web",
          destination_service_name="PassthroughCluster", destination_service="db.data.svc.cluster.local:80"}'
        values: _x120 1x100
    alert_rule_test:
      - eval_time: 123m
        alertname: IstioNewPassthroughTraffic
        exp_alerts:
          - exp_labels: {source_workload_namespace: shop, source_workload: web, severity: warning, host: db.data.svc}
            exp_annotations:
              summary: shop/web started to send passthrough or black hole traffic to db.data.svc.
              description: *advice
  - name: Telemetry removes destination_service_name
    interval: 1m
    input_series:
      - series: 'istio_tcp_connections_opened_total{reporter="source", source_workload_namespace="shop", source_workload="web",
          destination_service_namespace="unknown", destination_service="unknown"}'
        values: _x120 1x100
    alert_rule_test:
      - {eval_time: 123m, alertname: IstioNewPassthroughTraffic, exp_alerts: *web}
  - name: ALLOW_ANY_DYNAMIC_DNS
    interval: 1m
    input_series:
      - series: 'istio_requests_total{reporter="source", source_workload_namespace="shop", source_workload="web",
          destination_service_namespace="unknown", destination_service="db.data", destination_service_name="db.data"}'
        values: _x120 1x100
    alert_rule_test:
      - eval_time: 123m
        alertname: IstioNewPassthroughTraffic
        exp_alerts: &db
          - exp_labels: {source_workload_namespace: shop, source_workload: web, severity: warning, host: db.data}
            exp_annotations:
              summary: shop/web started to send passthrough or black hole traffic to db.data.
              description: *advice
  - name: an imported host, a gateway's 404, a redirect and ztunnel's internet traffic
    interval: 1m
    input_series:
      - series: 'istio_requests_total{reporter="source", source_workload_namespace="shop", source_workload="web",
          destination_service_namespace="data", destination_service="db.data.svc.cluster.local"}'
        values: _x120 1x100
      - series: 'istio_requests_total{reporter="source", source_workload_namespace="shop", source_workload="web",
          destination_service_namespace="unknown", destination_service="unknown", response_flags="NR"}'
        values: _x120 1x100
      - series: 'istio_requests_total{reporter="source", source_workload_namespace="shop", source_workload="web",
          destination_service_namespace="unknown", destination_service="db.data", response_code="301"}'
        values: _x120 1x100
      - series: 'istio_tcp_connections_opened_total{reporter="source", source_workload_namespace="shop", source_workload="web",
          destination_service_namespace="unknown", destination_service_name="unknown"}'
        values: _x120 1x100
    alert_rule_test:
      - {eval_time: 123m, alertname: IstioNewPassthroughTraffic}
  - name: healthy traffic to the internet never fires, whatever the history
    interval: 1m
    input_series:
      - {series: up, values: 1x220}
      # A first call, which is also what a monthly job looks like after 8 days.
      - series: 'istio_tcp_connections_opened_total{reporter="source", source_workload_namespace="shop", source_workload="search",
          destination_service_name="PassthroughCluster"}'
        values: _x120 1x100
      - series: 'istio_tcp_sent_bytes_total{reporter="source", source_workload_namespace="shop", source_workload="search",
          destination_service_name="PassthroughCluster"}'
        values: _x120 19x100
      - series: 'istio_requests_total{reporter="source", source_workload_namespace="shop", source_workload="web",
          destination_service_name="PassthroughCluster", destination_service="example.com", response_code="200", response_flags="-"}'
        values: _x120 1x100
      - series: 'istio_requests_total{reporter="source", source_workload_namespace="shop", source_workload="web",
          destination_service_name="PassthroughCluster", destination_service="169.254.169.254", response_code="403", response_flags="-"}'
        values: _x150 1x70
      # A weekly call from a long-lived pod, and a server that takes a minute to respond.
      - series: 'istio_tcp_connections_opened_total{reporter="source", source_workload_namespace="shop", source_workload="report",
          destination_service_name="PassthroughCluster"}'
        values: 4x130 5x90
      - series: 'istio_tcp_sent_bytes_total{reporter="source", source_workload_namespace="shop", source_workload="report",
          destination_service_name="PassthroughCluster"}'
        values: 76x130 95x90
      - series: 'istio_tcp_connections_opened_total{reporter="source", source_workload_namespace="shop", source_workload="slow",
          destination_service_name="PassthroughCluster"}'
        values: _x120 1x100
      - series: 'istio_tcp_sent_bytes_total{reporter="source", source_workload_namespace="shop", source_workload="slow",
          destination_service_name="PassthroughCluster"}'
        values: _x120 0 19x99
      # A new workload, a renamed one, and a newly scraped namespace.
      - series: 'istio_tcp_connections_opened_total{reporter="source", source_workload_namespace="shop", source_workload="fresh",
          destination_service_name="PassthroughCluster"}'
        values: _x140 1+1x80
      - series: 'istio_tcp_sent_bytes_total{reporter="source", source_workload_namespace="shop", source_workload="fresh",
          destination_service_name="PassthroughCluster"}'
        values: _x140 19+19x80
      - series: 'istio_tcp_connections_opened_total{reporter="source", source_workload_namespace="shop", source_workload="sync",
          destination_service_name="PassthroughCluster"}'
        values: 1+1x130 stale
      - series: 'istio_tcp_sent_bytes_total{reporter="source", source_workload_namespace="shop", source_workload="sync",
          destination_service_name="PassthroughCluster"}'
        values: 19+19x130 stale
      - series: 'istio_tcp_connections_opened_total{reporter="source", source_workload_namespace="shop", source_workload="sync-v2",
          destination_service_name="PassthroughCluster"}'
        values: _x131 1+1x89
      - series: 'istio_tcp_sent_bytes_total{reporter="source", source_workload_namespace="shop", source_workload="sync-v2",
          destination_service_name="PassthroughCluster"}'
        values: _x131 19+19x89
      - series: 'istio_tcp_connections_opened_total{reporter="source", source_workload_namespace="tools", source_workload="agent",
          destination_service_name="PassthroughCluster"}'
        values: _x160 900+1x60
      - series: 'istio_tcp_sent_bytes_total{reporter="source", source_workload_namespace="tools", source_workload="agent",
          destination_service_name="PassthroughCluster"}'
        values: _x160 17100+19x60
    promql_expr_test:
      - {expr: 'last_over_time(ALERTS[1d])', eval_time: 220m}
  - name: a refused connection of a pod that used the internet earlier
    interval: 1m
    input_series:
      - {series: up, values: 1x220}
      - series: 'istio_tcp_connections_opened_total{reporter="source", source_workload_namespace="shop", source_workload="web",
          destination_service_name="PassthroughCluster"}'
        values: 3x119 4x100
      - series: 'istio_tcp_sent_bytes_total{reporter="source", source_workload_namespace="shop", source_workload="web",
          destination_service_name="PassthroughCluster"}'
        values: 57x220
    alert_rule_test:
      - {eval_time: 119m, alertname: IstioNewPassthroughTraffic}
      - {eval_time: 123m, alertname: IstioNewPassthroughTraffic, exp_alerts: *web}
  - name: a refused connection with its own response flag
    interval: 1m
    input_series:
      - {series: up, values: 1x220}
      - series: 'istio_tcp_connections_opened_total{reporter="source", source_workload_namespace="shop", source_workload="web",
          destination_service_name="PassthroughCluster", response_flags="UR"}'
        values: _x120 1+1x100
      - series: 'istio_tcp_sent_bytes_total{reporter="source", source_workload_namespace="shop", source_workload="web",
          destination_service_name="PassthroughCluster", response_flags="UR"}'
        values: _x120 0x100
    alert_rule_test:
      - {eval_time: 123m, alertname: IstioNewPassthroughTraffic, exp_alerts: *web}
  - name: a short hostname, from a workload that uses the internet
    interval: 1m
    input_series:
      - {series: up, values: 1x220}
      - series: 'istio_tcp_connections_opened_total{reporter="source", source_workload_namespace="shop", source_workload="web",
          destination_service_name="PassthroughCluster"}'
        values: 1+1x220
      - series: 'istio_tcp_sent_bytes_total{reporter="source", source_workload_namespace="shop", source_workload="web",
          destination_service_name="PassthroughCluster"}'
        values: 19+19x220
      - series: 'istio_requests_total{reporter="source", source_workload_namespace="shop", source_workload="web",
          destination_service_name="PassthroughCluster", destination_service="example.com", response_code="200", response_flags="-"}'
        values: 1+1x220
      - series: 'istio_requests_total{reporter="source", source_workload_namespace="shop", source_workload="web",
          destination_service_name="PassthroughCluster", destination_service="db.data:80", response_code="503", response_flags="UC"}'
        values: _x120 1x100
    alert_rule_test:
      - {eval_time: 123m, alertname: IstioNewPassthroughTraffic, exp_alerts: *db}
  - name: plaintext at a server
    interval: 1m
    input_series:
      - series: 'istio_tcp_connections_opened_total{reporter="destination", source_workload_namespace="shop", source_workload="web",
          connection_security_policy="none", destination_service="db"}'
        values: _x120 1x100
      - series: 'istio_tcp_connections_opened_total{reporter="destination", source_workload_namespace="shop", source_workload="web",
          connection_security_policy="mutual_tls", destination_service="cache"}'
        values: _x120 1x100
      - series: 'istio_tcp_connections_opened_total{reporter="destination", source_workload_namespace="shop", source_workload="web",
          connection_security_policy="none", destination_service="legacy"}'
        values: 1x200
    alert_rule_test:
      - eval_time: 123m
        alertname: IstioNewPlaintextTraffic
        exp_alerts:
          - exp_labels: {source_workload_namespace: shop, source_workload: web, severity: info, destination_service: db}
            exp_annotations:
              summary: db started to receive plaintext traffic from web.
              description: "A Sidecar might omit the host. To find it, run: kubectl mesh-audit suggest --check --prometheus auto --proxy-logs"
