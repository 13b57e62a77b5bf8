// Package hostcost adds up what the proxies of a prediction receive for one host, and what a change of its endpoints pushes.
package hostcost

import (
	"cmp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/diff"
	"github.com/mesh-audit/mesh-audit/internal/results/hostxds"
)

// Of returns nil if no proxy receives any configuration for the host. It calls configOf once for each group.
func Of(a *result.Audit, m *mesh.Mesh, host string, configOf func(*result.Group) *hostxds.Config) *result.HostCost {
	out := &result.HostCost{}
	rows := map[result.HostReceivers]int{}
	for i := range a.Groups {
		g := &a.Groups[i]
		config := configOf(g)
		total := config.Total() * int64(g.Proxies)
		if total == 0 {
			continue
		}
		if workload := slices.IndexFunc(config.Resources.WDS, hostxds.IsWorkload); workload >= 0 {
			out.PushBytes += int64(g.Proxies) * config.Resources.WDS[workload].Bytes
		}
		if slices.ContainsFunc(config.Resources.CDS, pollsDNS) {
			out.DNSProxies += g.Proxies
		}
		row := result.HostReceivers{Namespace: g.Namespace, Kind: g.Kind, Sidecar: a.ScopeByID(g.Scope).By, Reason: receiverReason(a, config)}
		if _, found := rows[row]; !found {
			rows[row] = len(out.Receivers)
			out.Receivers = append(out.Receivers, row)
		}
		out.Receivers[rows[row]].Proxies += g.Proxies
		out.Receivers[rows[row]].Total += total
		out.Total += total
	}
	if out.Total == 0 {
		return nil
	}
	slices.SortStableFunc(out.Receivers, func(x, y result.HostReceivers) int { return cmp.Compare(y.Total, x.Total) })
	if out.DNSProxies == 0 {
		addEndpointPush(out, a, m, host)
	}
	return out
}

func pollsDNS(cluster *result.Resource) bool {
	return len(cluster.Parts) > 0 && strings.HasSuffix(cluster.Parts[0].Type, "_DNS")
}

// addEndpointPush adds what istiod sends to Envoy proxies when one endpoint of a host changes.
func addEndpointPush(cost *result.HostCost, a *result.Audit, m *mesh.Mesh, host string) {
	isReceived := func(s result.Service) bool { return s.Host == host && !s.Ref.IsZero() && s.Proxies > 0 }
	position := slices.IndexFunc(a.Services, isReceived)
	if position < 0 || a.Services[position].Addresses == 0 {
		return
	}
	s := a.Services[position]
	for _, view := range m.Views {
		if svc := view.Service(host, s.Namespace); svc != nil {
			s.HTTP = OnlyHTTP(svc)
			pushesMoreThanEndpoints := !s.HTTP || view.Behaviours.Push.UnrelatedKindsResendEndpoints
			cost.Headless = svc.Kubernetes && s.Headless && pushesMoreThanEndpoints
		}
	}
	cost.PushBytes += diff.EndpointPush(a, &s)
}

// OnlyHTTP reports whether all ports of a service are HTTP, so that its endpoints add no listeners.
func OnlyHTTP(svc *mesh.Service) bool {
	return !slices.ContainsFunc(svc.Ports, func(p mesh.Port) bool { return !p.Protocol.IsHTTP() })
}

// receiverReason returns a short form of the reason that a proxy receives a host.
func receiverReason(a *result.Audit, config *hostxds.Config) string {
	clusters := config.Resources.CDS
	if len(clusters) == 0 || len(clusters[0].Because) == 0 {
		if len(config.Resources.WDS) > 0 {
			return "receives every workload (WDS)"
		}
		return "a route names the host"
	}
	r := a.Reasons[clusters[0].Because[0]]
	switch {
	case r.Rule == "SC-2":
		return "no Sidecar"
	case r.Rule == "SC-4":
		return "the service is visible to the gateway"
	case r.Object.Kind == "Sidecar":
		return "Sidecar " + r.Object.Namespace + "/" + r.Object.Name + ": " + r.Text
	}
	return r.Text
}
