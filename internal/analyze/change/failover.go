package change

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/reach"
)

// maxFailoverClients limits how many proxy configurations are searched for lost failover.
const maxFailoverClients = 200

// warnLostFailover adds a warning for each service that still responds, but no longer would if one zone or cluster failed.
func (a *Analysis) warnLostFailover() {
	warned := map[string]bool{} // by host
	a.warnLostEndpoints(warned)
	a.warnBrokenStandby(warned)
}

// warnLostEndpoints compares the endpoints that clients receive.
func (a *Analysis) warnLostEndpoints(warned map[string]bool) {
	base, head := a.networks[reach.Base], a.networks[reach.Head]
	inputs := map[string][]string{} // that change each Envoy cluster
	for i := range a.diff().Changes {
		c := &a.diff().Changes[i]
		onBothSides := len(c.Fields) > 0 || c.Kind == result.Moved
		if (c.Type == "eds" || c.Type == "cds") && onBothSides && isSpread(base.Mesh, c.Resource) {
			inputs[c.Resource] = append(inputs[c.Resource], c.Inputs...)
		}
	}
	candidates := slices.Sorted(maps.Keys(inputs))
	if len(candidates) == 0 {
		return
	}
	checked := map[[2]*calls.Proxy]bool{}
	for _, before := range base.Pods() {
		after := head.Pod(before.Source())
		if !before.HasProxy() || !after.HasProxy() {
			continue
		}
		key := [2]*calls.Proxy{base.Envoy(before, calls.Outbound), head.Envoy(after, calls.Outbound)}
		if checked[key] {
			continue
		}
		if checked[key] = true; len(checked) > maxFailoverClients {
			a.diff().Gaps = append(a.diff().Gaps, result.Gap{Kind: result.Assumed,
				Text: fmt.Sprintf("failover was compared for only the first %d proxy configurations", maxFailoverClients)})
			return
		}
		for _, cluster := range candidates {
			loss := lostFailover(base.Failover(before, cluster), head.Failover(after, cluster))
			if loss == "" {
				continue
			}
			if host := envoy.ParseClusterName(cluster).Host; !warned[host] {
				warned[host] = true
				a.warn(inputs[cluster], fmt.Sprintf("Requests from %s to %s %s.", workloadName(after), host, loss))
			}
		}
	}
}

// warn adds a warning at the first of the given inputs.
func (a *Analysis) warn(causes []string, text string) {
	var object result.Ref
	if i := slices.IndexFunc(a.diff().Inputs, func(in result.Input) bool { return slices.Contains(causes, in.ID) }); i >= 0 {
		object = a.diff().Inputs[i].Ref()
	}
	a.diff().Gaps = append(a.diff().Gaps, result.Gap{Kind: result.Assumed, Object: object, Text: text})
	a.diff().Warnings = append(a.diff().Warnings, result.Warning{Source: object.Source, Text: text})
}

// lostFailover completes a sentence about requests, or returns "".
func lostFailover(before, after dataplane.Failover) string {
	describe := func(kind string, before, after []string) string {
		lost := slices.DeleteFunc(slices.Clone(before), func(name string) bool { return name == after[0] })
		return fmt.Sprintf("no longer fail over to %s %s, so they fail if %s %s is down", kind, strings.Join(lost, ", "), kind, after[0])
	}
	switch {
	case len(before.Clusters) > 1 && len(after.Clusters) == 1:
		return describe("cluster", before.Clusters, after.Clusters)
	case len(before.Zones) > 1 && len(after.Zones) == 1:
		return describe("zone", before.Zones, after.Zones)
	case before.Automatic && !after.Detects && len(after.Zones)+len(after.Clusters) > 0:
		return "no longer fail over when endpoints return errors, because outlier detection is removed"
	}
	return ""
}

// isSpread reports whether the service of an Envoy cluster has endpoints in several zones or Kubernetes clusters.
func isSpread(m *mesh.Mesh, cluster string) bool {
	name, places := envoy.ParseClusterName(cluster), map[[2]string]bool{}
	for _, view := range m.Views {
		for _, svc := range view.ServicesByHost(name.Host) {
			for _, e := range view.EndpointsByPort(svc, name.Port) {
				if places[[2]string{dataplane.Zone(e.Locality), e.Cluster}] = true; len(places) > 1 {
					return true
				}
			}
		}
	}
	return false
}
