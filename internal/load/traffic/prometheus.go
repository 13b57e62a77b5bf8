package traffic

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic/savedtraffic"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic/timeline"
)

// readPrometheus reads a response of the Prometheus query API, or the bare list of series that promtool
// prints. It returns the number of series that name both a client and a host, and of all series. Sample values
// are ignored: increase() is 0 for a series whose only request created it.
func (s *Seen) readPrometheus(text []byte) (complete, all int, err error) {
	response, err := savedtraffic.Parse(text)
	if err != nil {
		return 0, 0, err
	}
	file := s.current()
	if response.IsPartial || len(response.Warnings) > 0 {
		reason := cmp.Or(strings.Join(response.Warnings, "; "), "partial response")
		s.partial = append(s.partial, result.Warning{Source: result.Source{File: file.File}, Text: reason})
	}
	s.metrics = cmp.Or(s.metrics, &result.Source{File: file.File})
	file.someClients = file.someClients || response.SomeClients
	for _, series := range slices.Concat(response.Data.Result, response.Proxies) {
		labels, err := series.Labels()
		if err != nil {
			return 0, 0, err
		}
		if s.addSeries(&series, labels) {
			complete++
		}
	}
	return complete, len(response.Data.Result), nil
}

// addSeries reports whether the series names both a client and a host.
func (s *Seen) addSeries(series *savedtraffic.Series, labels map[string]string) bool {
	file := s.current()
	observed := periodOf(series, labels)
	file.Length = max(file.Length, observed.undated, observed.dates.Length())
	r := recordOf(labels)
	namespace, pod := savedtraffic.PodOf(labels)
	isScrapedProxy := pod != "" && r.client() == "/" && r.Host == "" && labels[labelReporter] == ""
	switch {
	case labels[labelExport] != "":
		file.cover(observed)
		return false
	case isScrapedProxy:
		file.proxies = append(file.proxies, reporter{namespace, workloadsOf(pod), clusterOf(labels), observed})
		return false
	case labels["component"] == "proxy" && r.Host == "": // istio_build, in a store without pod labels
		return false
	}
	seen := sighting{originOf(labels), observed}
	r.blackHole = labels[labelService] == "BlackHoleCluster"
	if r.Host == unknown && !r.Passthrough {
		r.markUnrouted(seen.protocol)
		// Without this label, a sidecar's passthrough traffic looks the same.
		r.unrouted = labels[labelService] != "" || !r.Passthrough
	}
	if r.DestinationOnly && r.Passthrough { // no Service has the port, and the host is the canonical name of the server's workload
		r.markUnrouted(seen.protocol)
	}
	s.add(r, seen)
	return r.Workloads[0] != "" && r.Host != ""
}

// markUnrouted handles the destination "unknown". Envoy reports it if it selects no cluster (github.com/istio/proxy, istio_stats.cc),
// and ztunnel for all passthrough (github.com/istio/ztunnel, src/proxy/outbound.rs).
func (r *Record) markUnrouted(p protocol) {
	r.unrouted = true
	r.Passthrough = p != httpProtocol && !r.DestinationOnly
}

func periodOf(series *savedtraffic.Series, labels map[string]string) period {
	switch samples := series.Values; {
	case !series.Days.IsZero():
		return period{dates: series.Days}
	case len(samples) > 0:
		return period{dates: timeline.Between(time.Unix(int64(samples[0][0]), 0), time.Unix(int64(samples[len(samples)-1][0]), 0))}
	case labels[savedtraffic.DaysLabel] == savedtraffic.DaysValue, labels[labelExport] != "":
		return period{undated: time.Duration(series.DayCount()) * timeline.Day}
	}
	return period{}
}

func originOf(labels map[string]string) origin {
	o := origin{cluster: clusterOf(labels), protocol: protocolOf(labels[labelProtocol])}
	o.byWaypoint = labels[labelReporter] == "waypoint"
	o.byOther = o.byWaypoint
	o.server = serverName(cmp.Or(labels["destination_workload_namespace"], labels[labelServiceNamespace]), labels["destination_workload"])
	o.activity = savedtraffic.Activity(labels[savedtraffic.ActivityLabel])
	o.isSelective = o.activity != "" || labels[labelProtocol] == savedtraffic.StreamProtocol ||
		strings.HasSuffix(labels["__name__"], "_messages_total")
	if labels["response_code"] == "403" && labels[labelReporter] == "destination" { // the user's own query can keep this label
		o.activity = savedtraffic.Denied
	}
	switch metric := labels["__name__"]; {
	case strings.HasPrefix(metric, "istio_tcp_"):
		o.protocol = tcpProtocol
	case strings.HasPrefix(metric, "istio_request"):
		o.protocol = httpProtocol
	}
	switch labels["connection_security_policy"] {
	case "none":
		o.security = plaintext
	case "mutual_tls":
		o.security = mutualTLS
	}
	return o
}

func protocolOf(name string) protocol {
	switch name {
	case "tcp":
		return tcpProtocol
	case "http", "grpc", savedtraffic.StreamProtocol:
		return httpProtocol
	}
	return unknownProtocol
}

// serverName returns "namespace/name", or "" if a part is unknown.
func serverName(namespace, name string) string {
	if cmp.Or(namespace, unknown) == unknown || cmp.Or(name, unknown) == unknown {
		return ""
	}
	return namespace + "/" + name
}

// labelExport marks a series that the queries of earlier releases add to their result. Its value is the age of the oldest data in days.
const labelExport = "mesh_audit_export"

// The labels of Istio's standard metrics (istio.io/latest/docs/reference/config/metrics).
const (
	labelNamespace        = "source_workload_namespace"
	labelWorkload         = "source_workload"
	labelHost             = "destination_service"
	labelService          = "destination_service_name"
	labelServiceNamespace = "destination_service_namespace"
	labelReporter         = "reporter"
	labelProtocol         = "request_protocol"
)

func recordOf(labels map[string]string) Record {
	host := labels[labelHost]
	if (host == "" || host == unknown) && labels[labelService] != "" {
		host = labels[labelService]
	}
	return Record{
		Namespace:       labels[labelNamespace],
		Workloads:       []string{labels[labelWorkload]},
		Host:            qualify(host, labels[labelServiceNamespace]),
		DestinationOnly: labels[labelReporter] == "destination",
		Passthrough:     isPassthrough(labels[labelService]),
	}
}

// qualify adds the namespace to the bare name of a Service. ServiceEntries are reported by hostname instead.
func qualify(name, namespace string) string {
	if name == "" || name == unknown || namespace == "" || namespace == unknown || strings.ContainsAny(name, ".:") || isPassthrough(name) {
		return name
	}
	return name + "." + namespace
}
