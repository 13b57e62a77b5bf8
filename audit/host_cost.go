package audit

import (
	"cmp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/diff"
	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/predict/wds"
)

// HostCost returns the configuration that the selected proxies receive for a service, by its full hostname.
// It returns nil if none of them receives the service. It requires a Computation from Compute, without Options.Sizes.
func (c *Computation) HostCost(host string) *result.HostCost {
	a, out := c.Audit, &result.HostCost{}
	var services []int // several namespaces can define a host
	for i := range a.Services {
		if a.Services[i].Host == host && !a.Services[i].Ref.IsZero() && a.Services[i].Proxies > 0 {
			services = append(services, i)
		}
	}
	if len(services) == 0 {
		return nil
	}
	rows, isHost := map[result.HostReceivers]int{}, func(r *result.Resource) bool { return r.Service == host }
	for usage := range c.Usage() {
		var total int64
		for _, i := range services {
			total += usage.Bytes[i]
		}
		if total == 0 {
			continue
		}
		p := a.Find(usage.Example.Namespace, usage.Example.QualifiedName())
		lists := &a.ScopeByID(a.GroupByID(p.Group).Scope).Resources
		row := result.HostReceivers{Namespace: p.Namespace, Kind: p.Kind, Sidecar: usage.Sidecar, Reason: "a route names the host"}
		if len(lists.WDS) > 0 {
			row.Reason = "receives every workload (WDS)"
			out.PushBytes += int64(usage.Proxies) * workloadBytes(lists.WDS, host)
		}
		if i := slices.IndexFunc(lists.CDS, isHost); i >= 0 {
			cluster := lists.CDS[i]
			if row.Reason = importReason(a.Reasons[cluster.Because[0]]); strings.HasSuffix(cluster.Parts[0].Type, "_DNS") {
				out.DNSProxies += usage.Proxies
			}
		}
		if _, found := rows[row]; !found {
			rows[row] = len(out.Receivers)
			out.Receivers = append(out.Receivers, row)
		}
		sum := &out.Receivers[rows[row]]
		sum.Proxies, sum.Total, out.Total = sum.Proxies+usage.Proxies, sum.Total+total, out.Total+total
	}
	slices.SortStableFunc(out.Receivers, func(x, y result.HostReceivers) int { return cmp.Compare(y.Total, x.Total) })
	if s := a.Services[services[0]]; s.Addresses > 0 && out.DNSProxies == 0 {
		for _, view := range c.mesh.Views {
			if svc := view.Service(host, s.Namespace); svc != nil {
				s.HTTP = onlyHTTP(svc)
				out.Headless = svc.Kubernetes && s.Headless && (!s.HTTP || view.Behaviours.Push.UnrelatedKindsResendEndpoints)
			}
		}
		out.PushBytes += diff.EndpointPush(a, &s)
	}
	return out
}

// AddHostCosts sets a report's Cost to the result of HostCost, and sets the sizes for its assumed sidecars.
func (c *Computation) AddHostCosts(h *result.HostReport) {
	h.Cost = c.HostCost(h.Host)
	for i := range h.Assumed {
		group := &h.Assumed[i]
		namespace, name, _ := strings.Cut(group.Proxies[0], "/")
		p := c.Audit.Find(namespace, name)
		if p == nil || !group.Knows {
			continue
		}
		resources := c.Audit.Resolve(c.Audit.GroupByID(p.Group))
		for _, xdsType := range result.CommonTypes {
			for _, r := range *resources.Of(xdsType) {
				group.Bytes += divide(xdsType, p.Kind, r)[account{host: h.Host}]
			}
		}
	}
}

func onlyHTTP(svc *mesh.Service) bool {
	return !slices.ContainsFunc(svc.Ports, func(p mesh.Port) bool { return !p.Protocol.IsHTTP() })
}

// importReason shortens the reason that a proxy receives a service, for a table.
func importReason(r result.Reason) string {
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

// workloadBytes returns the size of one of a service's workloads.
func workloadBytes(list []*result.Resource, host string) int64 {
	for _, r := range list {
		w, ok := r.Message.(*wds.Workload)
		if ok && slices.ContainsFunc(w.Services, func(s wds.ServicePorts) bool { return s.Service.Hostname == host }) {
			return r.Bytes
		}
	}
	return 0
}
