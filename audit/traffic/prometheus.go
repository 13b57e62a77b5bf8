package traffic

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// readPrometheus reads a response of the Prometheus query API, or the bare list of series that promtool
// prints. It returns the number of series that name both a client and a host, and of all series. Sample values
// are ignored: increase() is 0 for a series whose only request created it.
func (s *Seen) readPrometheus(text []byte) (complete, all int, err error) {
	var response struct {
		Status, Error string
		Warnings      []string
		IsPartial     bool // VictoriaMetrics
		Data          struct {
			Result []struct {
				Metric map[string]string
				Value  []any        // of an instant query: the timestamp and the value
				Values [][1]float64 // only the timestamp of each sample
			}
		}
	}
	var target any = &response
	if text[0] == '[' {
		target, response.Status = &response.Data.Result, "success"
	}
	switch err := json.Unmarshal(text, target); {
	case err != nil:
		return 0, 0, fmt.Errorf("not a Prometheus query result: %w", err)
	case response.Status == "":
		return 0, 0, errors.New("unrecognized JSON: expected a Prometheus query result, a Kiali graph or access logs")
	case response.Status != "success":
		return 0, 0, fmt.Errorf("the Prometheus query has status %q: %s", response.Status, response.Error)
	}
	if response.IsPartial || len(response.Warnings) > 0 {
		reason := cmp.Or(strings.Join(response.Warnings, "; "), "partial response")
		s.partial = append(s.partial, result.Warning{Source: result.Source{File: s.file}, Text: reason})
	}
	s.metrics = cmp.Or(s.metrics, &result.Source{File: s.file})
	var covered period
	for _, series := range response.Data.Result {
		if series.Metric[labelExport] != "" {
			s.tcpMetrics = true
			s.cover(daysOf(series.Value))
			continue
		}
		s.tcpMetrics = s.tcpMetrics || series.Metric[labelProtocol] == "tcp" || strings.HasPrefix(series.Metric["__name__"], "istio_tcp_")
		r := recordOf(series.Metric)
		if r.Workloads[0] != "" && r.Host != "" {
			complete++
		}
		r = s.add(r)
		if series.Metric[labelValue] == "days" {
			length := daysOf(series.Value)
			s.tcpMetrics = true
			s.cover(length)
			s.dated = append(s.dated, datedRecord{r, len(s.windows) - 1, clusterOf(series.Metric), length})
		}
		for _, sample := range series.Values {
			covered.include(time.Unix(int64(sample[0]), 0))
		}
	}
	s.cover(covered.length())
	return complete, len(response.Data.Result), nil
}

// labelValue is "days" on each series that mesh-audit exports. Such an export includes TCP connections,
// and each value is the number of days on which the series has samples.
const labelValue = "mesh_audit_value"

// labelExport marks a series that the queries of earlier releases add to their result. It shows that the query included
// TCP connections, and its value is the age of the oldest data in days.
const labelExport = "mesh_audit_export"

func daysOf(sample []any) time.Duration {
	if len(sample) != 2 {
		return 0
	}
	days, _ := strconv.ParseUint(fmt.Sprint(sample[1]), 10, 16) // 0, or unknown, if it is not a number
	return time.Duration(days) * 24 * time.Hour
}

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
