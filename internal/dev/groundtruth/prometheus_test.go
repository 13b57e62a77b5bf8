package groundtruth

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"
)

type labels map[string]string

type storedSeries struct {
	labels
	days
}

const (
	requests      = "istio_requests_total"
	messages      = "istio_request_messages_total"
	connections   = "istio_tcp_connections_opened_total"
	sentBytes     = "istio_tcp_sent_bytes_total"
	receivedBytes = "istio_tcp_received_bytes_total"
	proxyInfo     = "istio_build"
)

// metrics returns the families that have the series. The services named api use gRPC.
func (s series) metrics() []string {
	switch {
	case !s.isHTTP:
		return []string{connections, sentBytes, receivedBytes}
	case s.service != nil && s.service.name == "api":
		return []string{requests, messages}
	}
	return []string{requests}
}

func (s series) labels() labels {
	l := podLabels(s.proxy)
	l["request_protocol"] = "tcp"
	if s.isHTTP {
		l["request_protocol"] = "http"
		l["response_code"] = "200"
	}
	for _, name := range []string{
		"source_workload", "source_workload_namespace", "destination_service", "destination_service_name", "destination_service_namespace",
		"destination_workload", "destination_workload_namespace", "connection_security_policy",
	} {
		l[name] = "unknown"
	}
	l["reporter"], l["response_flags"] = "source", "-"
	if s.client != nil {
		l["source_workload_namespace"], l["source_workload"] = s.client.namespace, s.client.name
	}
	if to := s.service; to != nil {
		l["destination_service"] = to.host()
		if !s.passthrough {
			l["destination_service_name"], l["destination_service_namespace"] = to.name, to.namespace
		}
		if to.kind == serviceEntry {
			l["destination_service_name"] = to.host()
		}
		if to.backend != nil && !s.passthrough {
			l["destination_workload_namespace"], l["destination_workload"] = to.namespace, to.backend.name
		}
	}
	if s.passthrough && !s.byZtunnel {
		l["destination_service_name"] = "PassthroughCluster"
	}
	if s.byServer {
		l["reporter"] = "destination"
	}
	switch {
	case s.mutualTLS:
		l["connection_security_policy"] = "mutual_tls"
	case s.byServer && !s.byZtunnel:
		l["connection_security_policy"] = "none"
	}
	return l
}

// podLabels name the scraped pod of a workload's proxy.
func podLabels(w *workload) labels {
	switch {
	case w.proxy == ztunnel:
		return labels{"namespace": "istio-system", "pod": "ztunnel-x2x4z"}
	case w.isCronJob:
		return labels{"namespace": w.namespace, "pod": w.name + "-29000000-x2x4z"}
	}
	return labels{"namespace": w.namespace, "pod": w.name + "-5d8f7c6b9d-x2x4z"}
}

func (w *world) allSeries() (all []storedSeries) {
	for one, on := range w.stored {
		for _, name := range one.metrics() {
			l := one.labels()
			l["__name__"] = name
			all = append(all, storedSeries{l, on})
		}
	}
	for _, scraped := range w.workloads {
		l := podLabels(scraped)
		l["__name__"], l["component"] = proxyInfo, "proxy"
		if scraped.proxy == ztunnel {
			l["component"] = "ztunnel"
		}
		all = append(all, storedSeries{l, w.scraped(scraped)})
	}
	return filter(all, func(s storedSeries) bool { return !slices.Contains(w.dropped, s.labels["__name__"]) })
}

var (
	grouping      = regexp.MustCompile(`^group by \(([^)]*)\)`)
	dailySelector = regexp.MustCompile(`last_over_time\((\w+)(?:\{([^}]*)\})?\[1d\]`)
	addedLabel    = regexp.MustCompile(`"(\w+)", "(\w+)", "", ""\)`)
	labelMatcher  = regexp.MustCompile(`(\w+)(=~|!~|!=|=)"([^"]*)"`)
)

// evaluate supports a union of terms over one day, grouped by labels. Of each term, it applies the first selector and label_replace,
// as if every counter grew on each day. The end-to-end tests use a real Prometheus.
func evaluate(all []storedSeries, query string, age int) []byte {
	kept := grouping.FindStringSubmatch(query)
	result := []any{}
	for term := range strings.SplitSeq(query, "\n    or ") {
		selector := dailySelector.FindStringSubmatch(term)
		if selector == nil {
			continue
		}
		for _, s := range all {
			if s.labels["__name__"] != selector[1] || s.days&(1<<age) == 0 || !s.matches(selector[2]) {
				continue
			}
			group := labels{}
			for name := range strings.SplitSeq(kept[1], ", ") {
				if s.labels[name] != "" {
					group[name] = s.labels[name]
				}
			}
			for _, added := range addedLabel.FindAllStringSubmatch(term, -1) {
				group[added[1]] = added[2]
			}
			result = append(result, map[string]any{"metric": group, "value": []any{0, "1"}})
		}
	}
	text, _ := json.Marshal(map[string]any{"status": "success", "data": map[string]any{"resultType": "vector", "result": result}})
	return text
}

func (l labels) matches(matchers string) bool {
	for _, m := range labelMatcher.FindAllStringSubmatch(matchers, -1) {
		found := l[m[1]] == m[3]
		if strings.HasSuffix(m[2], "~") {
			found = regexp.MustCompile("^(" + m[3] + ")$").MatchString(l[m[1]])
		}
		if found == strings.HasPrefix(m[2], "!") {
			return false
		}
	}
	return true
}

// serve returns the URL of a server with the world's metrics.
func (w *world) serve(t *testing.T) string {
	all := w.allSeries()
	type request struct {
		query string
		age   int
	}
	var responses sync.Map
	server := httptest.NewServer(http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
		seconds, _ := strconv.ParseInt(r.FormValue("time"), 10, 64)
		key := request{r.FormValue("query"), int(time.Since(time.Unix(seconds, 0)) / (24 * time.Hour))}
		text, found := responses.Load(key)
		if !found {
			text = evaluate(all, key.query, key.age)
			responses.Store(key, text)
		}
		_, _ = out.Write(text.([]byte))
	}))
	t.Cleanup(server.Close)
	return server.URL
}
