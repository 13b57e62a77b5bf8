package traffic

import (
	"cmp"
	"encoding/json"
	"regexp"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic/timeline"
)

// ztunnelEntry has the fields of ztunnel's access log (github.com/istio/ztunnel, src/proxy/metrics.rs).
type ztunnelEntry map[string]string

var (
	ztunnelLine  = regexp.MustCompile(`(\S+)\s+(?:info|warn|error|debug)\s+access\s+connection \w+\s`)
	ztunnelField = regexp.MustCompile(`([\w.]+)=(?:"((?:[^"\\]|\\.)*)"|([^\s"]+))`)
)

// parseZtunnel reads a line in the text or JSON format, also inside the JSON of a log collector. It returns nil for other lines.
func parseZtunnel(line string) ztunnelEntry {
	if !strings.Contains(line, "src.addr") {
		return nil
	}
	e := ztunnelEntry{}
	var fields map[string]any
	content := line[len(linePrefix.FindString(line)):]
	if strings.HasPrefix(content, "{") {
		err := json.Unmarshal([]byte(content), &fields)
		if err != nil {
			return e // truncated
		}
		for name, value := range fields {
			e[name], _ = value.(string)
		}
		if e["src.addr"] == "" {
			return parseZtunnel(cmp.Or(e["log"], e["message"]))
		}
		return e
	}
	start := ztunnelLine.FindStringSubmatch(line)
	if start == nil {
		return nil
	}
	for _, field := range ztunnelField.FindAllStringSubmatch(line, -1) {
		e[field[1]] = field[2] + field[3]
	}
	e["time"] = start[1]
	return e
}

// addZtunnel adds a connection. The logged port is that of the pod, so it is used only if there is no Service.
func (s *Seen) addZtunnel(e ztunnelEntry, at result.Source, dates timeline.Set) {
	r := Record{
		Namespace: cmp.Or(e["src.namespace"], unknown), Workloads: workloadsOf(cmp.Or(e["src.workload"], unknown)),
		Host: e["dst.service"], DestinationOnly: e["direction"] == "inbound", Source: at,
	}
	seen := sighting{origin{byZtunnel: true}, period{dates: dates}}
	switch {
	case e["direction"] == "":
		s.partial = append(s.partial, result.Warning{Source: at, Text: "this line of ztunnel's log is truncated"})
		return
	case r.Host == "":
		r.Host = cmp.Or(e["dst.hbone_addr"], e["dst.addr"])
		r.unrouted = true
		r.Passthrough = !r.DestinationOnly
		seen.server = serverName(e["dst.namespace"], e["dst.workload"])
	}
	s.add(r, seen)
}
