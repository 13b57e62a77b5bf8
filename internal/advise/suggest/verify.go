package suggest

import (
	"cmp"
	"maps"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// repairRounds limits how often hosts are added to a draft that fails verification.
const repairRounds = 3

// verify rejects the drafts that change the configuration of a needed host, and returns the mesh with the other drafts.
// A Sidecar affects only its own namespace, so each round checks all drafts in one mesh.
func (p *proposer) verify(drafts []*draft, depth verification) (*audit.Computation, error) {
	if len(drafts) == 0 {
		return p.current, nil
	}
	if depth == configurationAndRequests {
		wait := p.startAhead(func() { p.verifier.prepareNetwork(drafts) })
		defer wait()
	}
	applied, err := p.current.Change(p.withDrafts(drafts), p.counter("computing configuration with the Sidecars", "proxies"))
	if err != nil {
		return nil, err
	}
	pending, after, round := slices.Clone(drafts), p.newAuditedModel(applied), 0
	for ; len(pending) > 0; round++ {
		if err := p.begin("comparing configuration"); err != nil {
			return nil, err
		}
		if round > 0 {
			after = p.newModel(p.current.Mesh().WithSidecars(p.withDrafts(drafts)))
		}
		after.configs(samplesOf(clientsOf(pending))) // builds each shared scope once
		pending = slices.DeleteFunc(pending, func(d *draft) bool {
			reason, differences := p.check(d, after)
			if reason == "" {
				return true
			}
			if round < repairRounds && d.repair(differences, round == repairRounds-1) {
				p.writeHosts(d)
				return false
			}
			p.reject(d, reason)
			return true
		})
	}
	if round == 1 && !slices.ContainsFunc(drafts, isRejected) {
		return applied, nil
	}
	return p.current.Change(p.withDrafts(slices.DeleteFunc(slices.Clone(drafts), isRejected)), nil)
}

func (p *proposer) reject(d *draft, reason string) {
	d.rejected = true
	p.holdBack(d.clients, KeptUnsafe)
	p.skip(refText(d.sidecar.Ref()), reason)
}

func isRejected(d *draft) bool { return d.rejected }

// isSplit reports a new workload Sidecar.
func (d *draft) isSplit() bool {
	return d.sidecar.Spec.GetWorkloadSelector() != nil && !d.target.hasSelector()
}

// undoRejectedSplits leaves the clients of rejected workload Sidecars to their namespace's Sidecar, and reports whether there are any.
func (p *proposer) undoRejectedSplits(drafts []*draft) bool {
	clients := clientsOf(slices.DeleteFunc(slices.Clone(drafts), func(d *draft) bool { return !d.rejected || !d.isSplit() }))
	for _, c := range clients {
		p.keepWithNamespace(c)
	}
	return len(clients) > 0
}

func (b *baseline) withDrafts(drafts []*draft) *snapshot.Snapshot {
	var sidecars []sidecar
	for _, d := range drafts {
		sidecars = append(sidecars, d.sidecar)
	}
	return b.snap.WithCluster(b.home.RemoteName(), withSidecars(b.config(), sidecars))
}

// check returns the reason why a draft is unsafe, or "". It records the risks of a safe draft.
func (p *proposer) check(d *draft, after *model) (string, []difference) {
	for _, c := range d.clients {
		for _, proxy := range c.samples {
			if s := after.scopeOf(proxy).Sidecar; s == nil || s.Namespace != d.sidecar.Namespace || s.Name != d.sidecar.Name {
				return "istiod would not apply the proposed Sidecar to " + c.workload() + ". Check discoverySelectors.", nil
			}
			for _, r := range slices.Concat(p.omitted[&c.hostEvidence].uses, p.omitted[&d.target.hostEvidence].uses) {
				if p.imports.Omits(after.scopeOf(proxy), proxy, r) {
					return "The Sidecar would still not import " + r.Host + " even with this host in its egress list. " +
						"Check whether an egress entry that starts with ~ excludes the host.", nil
				}
			}
		}
	}
	differences, first := p.verifier.compareSidecars(d, after)
	if len(differences) > 0 {
		return "The proposed Sidecar would change " + differences[0].resource + ", which its workloads depend on.", differences
	}
	// Before Istio 1.32, a gateway can share the default scope of its namespace's sidecars (TRAP-3).
	if reason := p.verifier.compareGateways(p.gatewaysIn(d.target.namespace), after); reason != "" {
		return reason, nil
	}
	d.risks = p.risks.assess(d.clients[0].samples[0], after, first)
	return "", nil
}

// compareSidecars returns the differences for the required hosts, and the new configuration of the first client.
func (v *verifier) compareSidecars(d *draft, m *model) ([]difference, *result.Resources) {
	proxies, required, added := samplesOf(d.clients), d.needs, d.missing
	observed := maps.Clone(d.target.observed)
	for host := range d.target.absent.related {
		if required.has(host) {
			observed[host] = false
		}
	}
	for _, c := range d.clients {
		maps.Copy(observed, c.observed)
	}
	before, after := v.base.configs(proxies), m.configs(proxies)
	compared := map[[2]*result.Resources]bool{}
	var out []difference
	for i, proxy := range proxies {
		was, is := before[i], after[i]
		if name := cmp.Or(firstChanged(was.inbound.LDS, is.inbound.LDS), firstChanged(was.inbound.CDS, is.inbound.CDS)); name != "" {
			out = append(out, difference{resource: name})
		}
		key := [2]*result.Resources{was.outbound, is.outbound}
		if compared[key] {
			continue
		}
		compared[key] = true
		s := v.base.scopeOf(proxy)
		c := v.compareOutbound(was.outbound, is.outbound, required, func(host string) bool {
			if !added.has(host) {
				return required.has(host)
			}
			// An added host is meant to change, unless it is fully imported already.
			svc := s.Service(host)
			return required.has(host) && svc != nil && !svc.Pulled && len(svc.Aliases) == len(svc.Service.Aliases)
		}, func(host string) bool {
			// This finds the routes that EnvoyFilters add. The egress proxy is the fallback of every port.
			_, ok := observed[host]
			return ok && !added.has(host) && host != s.OutboundPolicy.GetEgressProxy().GetHost()
		})
		if len(added) == 0 {
			c.unshadowed()
		}
		out = append(out, c.differences...)
	}
	return out, after[0].outbound
}

// compareGateways returns the reason why a change is unsafe for the gateways, or "".
func (v *verifier) compareGateways(gateways []*client, m *model) string {
	for _, c := range gateways {
		after := m.configs(c.samples)
		for i, before := range v.base.configs(c.samples) {
			was, is := before.outbound, after[i].outbound
			changed := cmp.Or(firstChanged(was.LDS, is.LDS), firstChanged(was.RDS, is.RDS))
			needed := gatewayNeeds(c, was)
			differences := v.compareOutbound(was, is, needed, needed.has, needed.has).differences
			differences = v.withoutUnusedClusters(differences, c, was)
			if len(differences) > 0 {
				changed = differences[0].resource
			}
			if changed != "" {
				return "The proposal would change " + changed + ", which gateway " + c.namespace + "/" + c.name + " depends on."
			}
		}
	}
	return ""
}

// gatewayNeeds returns the hosts that a gateway routes to, was observed to use, or connects to itself.
func gatewayNeeds(c *client, config *result.Resources) needs {
	out := maps.Clone(c.declared)
	for host := range c.observed {
		out.add(host, "observed")
	}
	for _, proxy := range c.samples {
		for _, s := range proxy.WaypointServices() {
			out.add(s.Host, "uses this waypoint")
		}
	}
	for _, r := range slices.Concat(config.LDS, config.RDS) {
		for _, part := range r.AllParts() {
			for _, host := range targetHosts(part) {
				out.add(host, "route destination")
			}
		}
	}
	return out
}

// repair imports one more remedy for each changed resource, or all of them, and reports whether there was any.
func (d *draft) repair(differences []difference, all bool) bool {
	repaired := map[string]bool{}
	for _, diff := range differences {
		for _, host := range diff.remedies {
			if (all || !repaired[diff.resource]) && !d.needs.has(host) && d.support.add(host, "keeps "+diff.resource+" unchanged") {
				repaired[diff.resource] = true
			}
		}
	}
	return len(repaired) > 0
}
