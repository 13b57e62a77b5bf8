package audit

import (
	"cmp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/diff"
	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/shared/hostxds"
)

// HostCost returns the configuration that the selected proxies receive for a host, by its full name.
// It returns nil if none of them receives any. It requires a Computation from Compute, without Options.Sizes.
// If the computation is Brief without Parts, HostCost predicts the mesh again.
func (c *Computation) HostCost(host string) *result.HostCost {
	a, out := c.auditWithParts(), &result.HostCost{}
	reader := hostxds.NewReader(a, host)
	rows := map[result.HostReceivers]int{}
	for i := range a.Groups {
		g := &a.Groups[i]
		config := reader.Of(g)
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
		c.addEndpointPush(out, host)
	}
	return out
}

// auditWithParts returns an audit that has the virtual hosts of sidecars.
func (c *Computation) auditWithParts() *result.Audit {
	o := c.options
	if !o.Brief || o.Parts {
		return c.Audit
	}
	r := newRun(c.mesh, Options{Select: o.Select, WithZtunnels: o.WithZtunnels, Brief: true, Parts: true, SharedRoutes: true}, nil)
	_, _ = r.all() // only the listing of objects can fail, and a brief run lists none
	return r.out
}

func pollsDNS(cluster *result.Resource) bool {
	return len(cluster.Parts) > 0 && strings.HasSuffix(cluster.Parts[0].Type, "_DNS")
}

// addEndpointPush adds what istiod sends to Envoy proxies when one endpoint of a host changes.
func (c *Computation) addEndpointPush(cost *result.HostCost, host string) {
	isReceived := func(s result.Service) bool { return s.Host == host && !s.Ref.IsZero() && s.Proxies > 0 }
	position := slices.IndexFunc(c.Audit.Services, isReceived)
	if position < 0 || c.Audit.Services[position].Addresses == 0 {
		return
	}
	s := c.Audit.Services[position]
	for _, view := range c.mesh.Views {
		if svc := view.Service(host, s.Namespace); svc != nil {
			s.HTTP = onlyHTTP(svc)
			cost.Headless = svc.Kubernetes && s.Headless && (!s.HTTP || view.Behaviours.Push.UnrelatedKindsResendEndpoints)
		}
	}
	cost.PushBytes += diff.EndpointPush(c.Audit, &s)
}

// AddHostCosts sets a report's Cost to the result of HostCost.
func (c *Computation) AddHostCosts(h *result.HostReport) { h.Cost = c.HostCost(h.Host) }

func onlyHTTP(svc *mesh.Service) bool {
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
		return "gateways receive every visible service"
	case r.Object.Kind == "Sidecar":
		return "Sidecar " + r.Object.Namespace + "/" + r.Object.Name + ": " + r.Text
	}
	return r.Text
}
