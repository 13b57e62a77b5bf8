package meshtest

import (
	"cmp"
	"encoding/json"
	"strconv"
	"strings"
	"time"

	"github.com/mesh-audit/mesh-audit/internal/load/traffic/savedtraffic"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic/timeline"
)

// Metrics builds a file of saved traffic. Workloads and Services are written as "namespace/name".
// Each series begins a number of days before a fixed date, and lasts until the end of the file.
type Metrics struct {
	DaysAgo int       // when the file was saved
	Today   time.Time // replaces the fixed date, if it is set
	file    savedtraffic.File
}

// ServiceHost returns the host of the Service "namespace/name".
func ServiceHost(service string) string {
	namespace, name, _ := strings.Cut(service, "/")
	return name + "." + namespace + ".svc.cluster.local"
}

// Scraped adds the series that every proxy of a Deployment has.
func (m *Metrics) Scraped(workload string, age int) {
	namespace, name, _ := strings.Cut(workload, "/")
	m.add(&m.file.Proxies, map[string]string{"namespace": namespace, "pod": name + "-*-*"}, age)
}

// Call adds a client's series of HTTP requests. A server without a slash, such as PassthroughCluster, has an unknown host.
// Labels such as "reporter=destination" replace the defaults.
func (m *Metrics) Call(client, server string, age int, labels ...string) {
	all := map[string]string{"reporter": "source", "request_protocol": "http"}
	all["source_workload_namespace"], all["source_workload"], _ = strings.Cut(client, "/")
	all["destination_service"], all["destination_service_name"] = "unknown", server
	if namespace, name, isService := strings.Cut(server, "/"); isService {
		all["destination_service"], all["destination_service_name"] = ServiceHost(server), name
		all["destination_service_namespace"] = namespace
	}
	for _, label := range labels {
		name, value, _ := strings.Cut(label, "=")
		all[name] = value
	}
	m.add(&m.file.Data.Result, all, age)
}

func (m *Metrics) add(list *[]savedtraffic.Series, labels map[string]string, age int) {
	today := cmp.Or(m.Today, time.Date(2026, time.March, 31, 12, 0, 0, 0, time.UTC))
	if age >= m.DaysAgo {
		text, _ := json.Marshal(labels) // strings always have an encoding
		*list = append(*list, savedtraffic.Series{Metric: text, Days: timeline.Days(today.AddDate(0, 0, -age), today.AddDate(0, 0, -m.DaysAgo))})
	}
}

func (m *Metrics) String() string { return string(m.file.Bytes()) }

// Add calls Scraped for each line "WORKLOAD AGE", and Call for each line "CLIENT SERVER AGE [LABEL=VALUE...]".
func (m *Metrics) Add(lines ...string) {
	for _, line := range lines {
		fields := strings.Fields(line)
		if len(fields) == 0 {
			continue
		}
		age, err := strconv.Atoi(fields[min(2, len(fields)-1)])
		switch {
		case err != nil:
			panic(err)
		case len(fields) == 2:
			m.Scraped(fields[0], age)
		default:
			m.Call(fields[0], fields[1], age, fields[3:]...)
		}
	}
}
