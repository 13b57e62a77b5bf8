package prometheus

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/common/model"

	"github.com/mesh-audit/mesh-audit/internal/load/traffic/savedtraffic"
)

// subject is one of the lists that Client.Traffic reads for each day.
type subject struct {
	metrics Metrics
	// protocols has the request_protocol label for some metrics. They lack it, or a Telemetry resource can remove it.
	protocols map[string]string
	labels    []string // that the query keeps
	// splitLabels divide the series of a query that is too large.
	splitLabels []string
	// ownTerms replaces the default, which selects every series with a sample in the period.
	ownTerms func(Selector, time.Duration) []string
	// reduce returns the labels to save, or nil for a series without information.
	reduce func(model.Metric) model.Metric
}

const (
	tcpConnections = "istio_tcp_connections_opened_total"
	// grpcMessages shows an open stream, which istio_requests_total counts only when it ends.
	grpcMessages = "istio_request_messages_total"
)

// calls are the clients and their hosts. Server-side series are the only record of clients without a proxy.
// Some stores keep the TCP byte counters, but not the connection counter (github.com/grafana/k8s-monitoring-helm, istio.yaml).
var calls = &subject{
	metrics:   Metrics{names: append(slices.Clone(TrafficMetrics.names), tcpSentBytes, grpcMessages)},
	protocols: map[string]string{tcpConnections: "tcp", tcpSentBytes: "tcp", grpcMessages: savedtraffic.StreamProtocol},
	labels: []string{
		"cluster", "source_cluster", "reporter", "source_workload_namespace", "source_workload",
		"destination_service", "destination_service_name", "destination_service_namespace",
		"destination_workload_namespace", "destination_workload", "request_protocol", "connection_security_policy",
	},
	// The last labels separate the series of one client-host pair.
	splitLabels: []string{
		"source_workload_namespace", "source_workload", "destination_service", "destination_service_name", "destination_service_namespace",
		"reporter", "pod", "instance", "destination_workload", "response_code",
	},
	reduce: reduceCall,
}

func reduceCall(labels model.Metric) model.Metric {
	if labels["reporter"] != "destination" && labels["destination_service"] != "unknown" {
		delete(labels, "destination_workload")
		delete(labels, "destination_workload_namespace")
		delete(labels, "connection_security_policy")
	}
	if labels["destination_workload_namespace"] == labels["destination_service_namespace"] {
		delete(labels, "destination_workload_namespace")
	}
	labels[savedtraffic.DaysLabel] = savedtraffic.DaysValue
	return labels
}

// scrapedProxies include those that neither send nor receive requests.
var scrapedProxies = &subject{
	metrics:     Metrics{names: []string{"istio_build"}, matchers: Selector{`component="proxy"`}},
	labels:      slices.Concat([]string{"cluster", "component"}, savedtraffic.NamespaceLabels, savedtraffic.PodLabels),
	splitLabels: slices.Concat(savedtraffic.NamespaceLabels, savedtraffic.PodLabels),
	reduce:      reduceProxy,
}

func reduceProxy(labels model.Metric) model.Metric {
	namespace, pod := savedtraffic.PodOf(labels)
	if pod == "" {
		return nil
	}
	reduced := model.Metric{"namespace": model.LabelValue(namespace), "pod": model.LabelValue(savedtraffic.PodPattern(pod))}
	if labels["cluster"] != "" {
		reduced["cluster"] = labels["cluster"]
	}
	return reduced
}

func (s *subject) query(selector Selector, period time.Duration) string {
	return s.union(s.terms(selector, period)...)
}

func (s *subject) union(terms ...string) string {
	return "group by (" + strings.Join(s.labels, ", ") + ") (\n    " + strings.Join(terms, "\n    or ") + ")"
}

func (s *subject) terms(selector Selector, period time.Duration) []string {
	if s.ownTerms != nil {
		return s.ownTerms(selector, period)
	}
	var terms []string
	for _, name := range s.metrics.names {
		term := Metrics{names: []string{name}, matchers: s.metrics.matchers}.present(selector, period)
		if protocol := s.protocols[name]; protocol != "" {
			term = withLabel(term, "request_protocol", protocol)
		}
		terms = append(terms, term)
	}
	return terms
}

// selectsClients reports whether a selector can omit the series of a client, but keep others of the same proxy.
func (s Selector) selectsClients() bool {
	return slices.ContainsFunc(s, func(matcher string) bool {
		return strings.HasPrefix(matcher, "source_") && !strings.HasPrefix(matcher, "source_cluster")
	})
}

// ExportQuery returns one query whose result is a traffic file. It reads 32 days, the most that Grafana Cloud and Azure allow.
// The subquery's steps end at midnight UTC, so the second term adds the series that are new today.
func ExportQuery(s Selector) string {
	daily := calls.query(s, day) + "\n  or " + scrapedProxies.query(s, day)
	return fmt.Sprintf("label_replace(\n  count_over_time((%[1]s)[31d:1d])\n  or %[1]s,\n  %q, %q, \"\", \"\")",
		daily, savedtraffic.DaysLabel, savedtraffic.DaysValue)
}
