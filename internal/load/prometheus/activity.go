package prometheus

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/common/model"

	"github.com/mesh-audit/mesh-audit/internal/load/savedtraffic"
)

const (
	httpRequests = "istio_requests_total"
	// tcpSentBytes counts the bytes that a client's proxy sends back to its application (github.com/istio/proxy, istio_stats.cc).
	tcpSentBytes = "istio_tcp_sent_bytes_total"
)

var (
	withoutHost = Selector{`reporter="source"`, `destination_service=~"unknown|(Passthrough|BlackHole)Cluster|"`}
	plaintext   = Selector{`reporter="destination"`, `connection_security_policy="none"`}
)

// activityTerms are the counters that show each activity.
var activityTerms = []struct {
	activity savedtraffic.Activity
	metric   string
	matchers Selector
}{
	{savedtraffic.Sent, tcpConnections, withoutHost},
	{savedtraffic.Measured, tcpSentBytes, withoutHost},
	{savedtraffic.Answered, tcpSentBytes, withoutHost},
	{savedtraffic.Sent, httpRequests, withoutHost},
	{savedtraffic.Measured, httpRequests, withoutHost.with("response_code", "!=", "")},
	{savedtraffic.Answered, httpRequests, withoutHost.with("response_code", "!~", "0|503|").with("response_flags", "=~", "-|")},
	{savedtraffic.Denied, httpRequests, plaintext.with("response_code", "=", "403")},
	{savedtraffic.Denied, httpRequests, plaintext.with("grpc_response_status", "=", "7")},
}

// activity separates an outage from a call to the internet, and from an outage that has ended.
var activity = &subject{
	metrics:     Metrics{names: []string{httpRequests, tcpConnections, tcpSentBytes}},
	labels:      append(slices.Clone(calls.labels), savedtraffic.ActivityLabel),
	splitLabels: calls.splitLabels,
	expression:  activityExpression,
	reduce: func(labels model.Metric) model.Metric {
		if labels[savedtraffic.ActivityLabel] == "" {
			return nil
		}
		return reduceCall(labels)
	},
}

// activityExpression selects the counters that are new or have another value than before the period.
// increase() would miss a counter that starts at 1.
func activityExpression(selector Selector, period time.Duration) string {
	var terms []string
	for _, t := range activityTerms {
		series := t.metric + slices.Concat(t.matchers, selector).String()
		term := fmt.Sprintf("last_over_time(%s[%s])", series, model.Duration(period))
		if t.activity != savedtraffic.Measured {
			term = fmt.Sprintf("%[1]s > 0 unless %[1]s == last_over_time(%s[%s] offset %[3]s)", term, series, model.Duration(period))
		}
		if t.metric != httpRequests {
			term = withLabel(term, "request_protocol", "tcp")
		}
		terms = append(terms, withLabel(term, savedtraffic.ActivityLabel, string(t.activity)))
	}
	return strings.Join(terms, "\n    or ")
}

func withLabel(expression, label, value string) string {
	return fmt.Sprintf(`label_replace(%s, %q, %q, "", "")`, expression, label, value)
}
