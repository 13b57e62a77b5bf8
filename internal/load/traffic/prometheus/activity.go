package prometheus

import (
	"fmt"
	"slices"
	"time"

	"github.com/prometheus/common/model"

	"github.com/mesh-audit/mesh-audit/internal/load/traffic/savedtraffic"
)

const (
	httpRequests = "istio_requests_total"
	// tcpSentBytes counts the bytes that a client's proxy sends back to its application (github.com/istio/proxy, istio_stats.cc).
	tcpSentBytes     = "istio_tcp_sent_bytes_total"
	tcpReceivedBytes = "istio_tcp_received_bytes_total"
)

var (
	withoutHost = Selector{`reporter="source"`, `destination_service=~"unknown|(Passthrough|BlackHole)Cluster|"`}
	// namedPassthrough has the Host header of an HTTP request.
	namedPassthrough = Selector{
		`reporter="source"`, `destination_service!~"unknown|(Passthrough|BlackHole)Cluster|"`,
		`destination_service_name=~"(Passthrough|BlackHole)Cluster"`,
	}
	plaintext = Selector{`reporter="destination"`, `connection_security_policy="none"`}
)

// activity separates an outage from a call to the internet, and from an outage that has ended.
var activity = &subject{
	metrics:     Metrics{names: []string{httpRequests, tcpConnections, tcpSentBytes, tcpReceivedBytes}},
	labels:      append(slices.Clone(calls.labels), savedtraffic.ActivityLabel),
	splitLabels: calls.splitLabels,
	ownTerms:    activityTerms,
	reduce:      reduceActivity,
}

// growth separates a regular call from a single request of a long-lived pod. The bytes show the use of a long connection.
var growth = &subject{
	metrics:     Metrics{names: []string{httpRequests, tcpSentBytes}},
	labels:      activity.labels,
	splitLabels: calls.splitLabels,
	ownTerms: func(selector Selector, period time.Duration) []string {
		c := counters{selector, model.Duration(period)}
		grew := func(term string) string {
			return withLabel(term, savedtraffic.ActivityLabel, string(savedtraffic.Grew))
		}
		return []string{grew(c.growing(httpRequests, nil)), grew(withLabel(c.growing(tcpSentBytes, nil), "request_protocol", "tcp"))}
	},
	reduce: reduceActivity,
}

func reduceActivity(labels model.Metric) model.Metric {
	if labels[savedtraffic.ActivityLabel] == "" {
		return nil
	}
	return reduceCall(labels)
}

// counters writes the expressions for one period.
type counters struct {
	selector Selector
	period   model.Duration
}

func (c counters) series(metric string, matchers Selector) string {
	return metric + slices.Concat(matchers, c.selector).String()
}

func (c counters) present(metric string, matchers Selector) string {
	return fmt.Sprintf("last_over_time(%s[%s])", c.series(metric, matchers), c.period)
}

// growing selects the counters that are new or have another value than before the period.
// increase() would miss a counter that starts at 1.
func (c counters) growing(metric string, matchers Selector) string {
	return fmt.Sprintf("%[1]s > 0 unless %[1]s == last_over_time(%s[%s] offset %[3]s)",
		c.present(metric, matchers), c.series(metric, matchers), c.period)
}

// uncountedConnections selects the TCP traffic of the clients without a connection counter. If no byte was ever
// transferred, the data cannot show when a connection was opened, so every day of the series counts.
func (c counters) uncountedConnections() string {
	withoutBytes := c.present(tcpSentBytes, withoutHost) + " == 0 unless " + c.present(tcpReceivedBytes, withoutHost) + " > 0"
	return fmt.Sprintf("((%s) or (%s)) unless on (cluster, source_workload_namespace, source_workload) %s",
		c.growing(tcpReceivedBytes, withoutHost), withoutBytes, c.present(tcpConnections, withoutHost))
}

func activityTerms(selector Selector, period time.Duration) []string {
	c := counters{selector, model.Duration(period)}
	var terms []string
	add := func(a savedtraffic.Activity, term string) {
		terms = append(terms, withLabel(term, savedtraffic.ActivityLabel, string(a)))
	}
	addTCP := func(a savedtraffic.Activity, term string) { add(a, withLabel(term, "request_protocol", "tcp")) }
	addTCP(savedtraffic.Sent, c.growing(tcpConnections, withoutHost))
	addTCP(savedtraffic.Sent, c.uncountedConnections())
	addTCP(savedtraffic.Measured, c.present(tcpSentBytes, withoutHost))
	addTCP(savedtraffic.Answered, c.growing(tcpSentBytes, withoutHost))
	for _, requests := range []Selector{withoutHost, namedPassthrough} {
		add(savedtraffic.Sent, c.growing(httpRequests, requests))
		add(savedtraffic.Measured, c.present(httpRequests, requests.with("response_code", "!=", "")))
		add(savedtraffic.Answered, c.growing(httpRequests, requests.with("response_code", "!~", "0|503|").with("response_flags", "=~", "-|")))
	}
	add(savedtraffic.Denied, c.growing(httpRequests, plaintext.with("response_code", "=", "403")))
	add(savedtraffic.Denied, c.growing(httpRequests, plaintext.with("grpc_response_status", "=", "7")))
	return terms
}

func withLabel(expression, label, value string) string {
	return fmt.Sprintf(`label_replace(%s, %q, %q, "", "")`, expression, label, value)
}
