package prometheus

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/common/model"
)

const day = 24 * time.Hour

// Metrics are the series that a command needs.
type Metrics struct {
	names    []string
	matchers Selector
	advice   string // for a server without them
}

// The metrics that commands need.
var (
	TrafficMetrics = Metrics{
		names:  []string{"istio_requests_total", "istio_tcp_connections_opened_total"},
		advice: "Specify the server that scrapes the Istio proxies",
	}
	ProxyMemoryMetrics = Metrics{
		names: []string{"container_memory_working_set_bytes"}, matchers: Selector{`container="istio-proxy"`},
		advice: "Specify the server that scrapes the kubelets' cAdvisor metrics",
	}
	IstiodMetrics = Metrics{
		names:  []string{"pilot_xds", "pilot_info"}, // pilot_xds is absent until a proxy connects
		advice: "Specify the server that scrapes istiod's port 15014",
	}
)

func (m Metrics) selectors(s Selector) []string {
	var out []string
	for _, name := range m.names {
		out = append(out, name+slices.Concat(m.matchers, s).String())
	}
	return out
}

func (m Metrics) describe(s Selector) string {
	return "series of " + strings.Join(m.selectors(s), " or ")
}

// present selects the series that have a sample in the period. increase() would miss a job
// that sends one request, because its counter starts at 1 and never increases.
func (m Metrics) present(s Selector, period time.Duration) string {
	var terms []string
	for _, selector := range m.selectors(s) {
		terms = append(terms, fmt.Sprintf("last_over_time(%s[%s])", selector, model.Duration(period)))
	}
	return strings.Join(terms, "\n    or ")
}
