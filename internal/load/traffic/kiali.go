package traffic

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"
)

// kialiNode is a node in the response of Kiali's /api/namespaces/graph (Kiali graph/config/cytoscape).
type kialiNode struct {
	ID, NodeType, Namespace, Workload, Service string
	DestServices                               []struct{ Namespace, Name string }
	IsServiceEntry                             json.RawMessage
	// IsOutside marks a node outside the selected namespaces. The graph has only some of its traffic.
	IsOutside bool
}

// readKiali returns the number of edges whose source is a workload.
func (s *Seen) readKiali(text []byte) (complete int, err error) {
	var graph struct {
		GraphType string
		Duration  float64 // seconds
		Elements  struct {
			Nodes []struct{ Data kialiNode }
			Edges []struct {
				Data struct {
					Source, Target string
					Traffic        struct{ Protocol string }
				}
			}
		}
	}
	if err := json.Unmarshal(text, &graph); err != nil {
		return 0, fmt.Errorf("not a Kiali graph: %w", err)
	}
	if !slices.Contains([]string{"", "workload", "versionedApp"}, graph.GraphType) {
		return 0, fmt.Errorf("a Kiali graph of type %q does not name workloads: export it with graphType=workload", graph.GraphType)
	}
	s.current().isGraph = true
	nodes := map[string]kialiNode{}
	for _, n := range graph.Elements.Nodes {
		nodes[n.Data.ID] = n.Data
		if n.Data.Workload != "" && !n.Data.IsOutside {
			s.current().proxies = append(s.current().proxies, reporter{namespace: n.Data.Namespace, workloads: []string{n.Data.Workload}})
		}
	}
	for _, edge := range graph.Elements.Edges {
		from, to := nodes[edge.Data.Source], nodes[edge.Data.Target]
		if from.Workload == "" && (from.Service != "" || from.NodeType == "aggregate") {
			continue // the second half of a request, from a service to its backends
		}
		if from.Workload != "" {
			complete++
		}
		for _, host := range to.hosts() {
			r := Record{Namespace: from.Namespace, Workloads: []string{from.Workload}, Host: host, Passthrough: isPassthrough(to.Service)}
			seen := sighting{origin: origin{byOther: from.IsOutside, protocol: protocolOf(edge.Data.Traffic.Protocol)}}
			if to.Service == unknown {
				r.markUnrouted(seen.protocol)
			}
			s.add(r, seen)
		}
	}
	if complete == 0 {
		return 0, errors.New("the Kiali graph has no traffic from a workload: export it with graphType=workload")
	}
	s.current().cover(period{undated: time.Duration(graph.Duration) * time.Second})
	return complete, nil
}

func (n *kialiNode) hosts() (hosts []string) {
	for _, service := range n.DestServices {
		hosts = append(hosts, qualify(service.Name, service.Namespace))
	}
	if len(hosts) > 0 {
		return hosts
	}
	// The node of a ServiceEntry has the name of the resource, which is not a host.
	var entry struct{ Hosts []string }
	if json.Unmarshal(n.IsServiceEntry, &entry) == nil && len(entry.Hosts) > 0 {
		return entry.Hosts
	}
	return []string{qualify(n.Service, n.Namespace)}
}
