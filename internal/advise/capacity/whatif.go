package capacity

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// WhatIf is an event to be ready for; the zero WhatIf: none.
type WhatIf struct {
	Replicas, Connections, Endpoints Amount
	Nodes                            Amount // see For
	CPU                              int64  // limits.cpu in thousandths; 0: as it is
	Memory                           int64  // limits.memory in bytes; 0: as it is
	Text                             string // as it was written
}

// Amount is a number, or a multiple of the one of now; the zero Amount: as now.
type Amount struct {
	Times float64
	To    int
}

func (a Amount) of(now int) int {
	switch {
	case a.To > 0:
		return a.To
	case a.Times > 0:
		return int(a.Times*float64(now) + 0.5)
	}
	return now
}

// part is an amount of connections for one of several istiods, which has so many of all: a
// number is that of all together.
func (a Amount) part(own, all int) Amount {
	if a.To > 0 && own < all {
		return Amount{Times: float64(a.To) / float64(all)}
	}
	return a
}

// factor returns the amount as a multiple of the current one.
func (a Amount) factor(now int) float64 {
	if a.To > 0 {
		return float64(a.To) / float64(max(now, 1))
	}
	return cmp.Or(a.Times, 1)
}

// For converts the scenario's nodes to connections and endpoints, except where it specifies those.
func (w WhatIf) For(snap *snapshot.Snapshot) (WhatIf, error) {
	if w.Nodes.To > 0 {
		nodes := 0
		for _, cluster := range snap.Clusters() {
			if len(cluster.Nodes) == 0 {
				return w, fmt.Errorf("nodes=%d: the input lacks the Nodes of a cluster. Use a multiplier, such as nodes=x3", w.Nodes.To)
			}
			nodes += len(cluster.Nodes)
		}
		w.Nodes = Amount{Times: w.Nodes.factor(nodes)}
		if w.Nodes.Times > mostTimes {
			return w, fmt.Errorf("nodes: use at most %d times the current number (%d)", mostTimes, nodes)
		}
	}
	w.Connections = cmp.Or(w.Connections, w.Nodes)
	w.Endpoints = cmp.Or(w.Endpoints, w.Nodes)
	return w, nil
}

// on is a load at the event. Endpoints stand for all pods, so everything that depends on the number of pods grows with them.
func (w *WhatIf) on(l result.Load) result.Load {
	out := l
	out.Connections = w.Connections.of(l.Connections)
	out.Endpoints = w.Endpoints.of(l.Endpoints)
	proxies := float64(out.Connections) / float64(max(l.Connections, 1))
	pods := w.Endpoints.factor(l.Endpoints)
	out.Names = int64(proxies * float64(l.Names))
	out.Assignments = int64(proxies * pods * float64(l.Assignments))
	out.LargestAssignments = int64(proxies * pods * float64(l.LargestAssignments))
	out.PodBytes = int64(proxies * pods * float64(l.PodBytes))
	out.InjectedPods = int(max(proxies, pods) * float64(l.InjectedPods))
	out.PlainPods = int(pods * float64(l.PlainPods))
	out.UndiscoveredPods = int(pods * float64(l.UndiscoveredPods))
	out.Bytes = int64(proxies*float64(l.Bytes-l.Assignments-l.PodBytes)) + out.Assignments + out.PodBytes
	return out
}

// mostTimes and mostOf bound what is asked for.
const (
	mostTimes = 1000
	mostOf    = 10_000_000
)

// ParseWhatIf reads "replicas=6,connections=×3,endpoints=x2,cpu-limit=2,memory-limit=4Gi".
func ParseWhatIf(text string) (WhatIf, error) {
	w := WhatIf{Text: text}
	if text == "" {
		return w, nil
	}
	seen := map[string]bool{}
	for part := range strings.SplitSeq(text, ",") {
		name, value, found := strings.Cut(part, "=")
		name, value = strings.TrimSpace(name), strings.TrimSpace(value)
		if !found || value == "" {
			return w, fmt.Errorf("%q: must be NAME=VALUE", part)
		}
		if seen[name] {
			return w, fmt.Errorf("%s is specified twice", name)
		}
		seen[name] = true
		var err error
		switch name {
		case "replicas":
			w.Replicas, err = parseAmount(value)
		case "nodes":
			w.Nodes, err = parseAmount(value)
		case "connections":
			w.Connections, err = parseAmount(value)
		case "endpoints":
			w.Endpoints, err = parseAmount(value)
		case "cpu-limit":
			var q resource.Quantity
			q, err = parseQuantity(value, "1m", "10000", "2 or 600m")
			w.CPU = q.MilliValue()
		case "memory-limit":
			var q resource.Quantity
			q, err = parseQuantity(value, "1Mi", "1Pi", "4Gi")
			w.Memory = q.Value()
		default:
			return w, fmt.Errorf("unknown key %q: use nodes, replicas, connections, endpoints, cpu-limit or memory-limit", name)
		}
		if err != nil {
			return w, fmt.Errorf("%s=%s: %w", name, value, err)
		}
	}
	return w, nil
}

func parseAmount(s string) (Amount, error) {
	s = strings.TrimSpace(s)
	for _, sign := range []string{"×", "x", "X", "*"} {
		times, before := strings.CutPrefix(s, sign)
		times, after := strings.CutSuffix(times, sign)
		if before != after {
			times = strings.TrimSpace(times)
			n, err := strconv.ParseFloat(times, 64)
			if err != nil || !(n > 0) || n > mostTimes {
				return Amount{}, fmt.Errorf("use a positive multiplier such as x3, up to x%d", mostTimes)
			}
			return Amount{Times: n}, nil
		}
	}
	n, err := strconv.Atoi(s)
	if err != nil || n < 1 || n > mostOf {
		return Amount{}, fmt.Errorf("use a whole number from 1 to %d, or a multiplier such as x3", mostOf)
	}
	return Amount{To: n}, nil
}

// parseQuantity refuses what no machine has: a unit was forgotten, or is another's.
func parseQuantity(s, least, most, example string) (resource.Quantity, error) {
	q, err := resource.ParseQuantity(s)
	if err != nil || q.Cmp(resource.MustParse(least)) < 0 || q.Cmp(resource.MustParse(most)) > 0 {
		return resource.Quantity{}, fmt.Errorf("use a quantity from %s to %s, such as %s", least, most, example)
	}
	return q, nil
}
