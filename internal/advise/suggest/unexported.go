package suggest

import (
	"fmt"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
)

// checkExport reports an observed host that no Sidecar can import. It fails the check while the requests continue and cannot work.
func (dc *dailyCheck) checkExport(t *target, c *client, host string) {
	proxy := c.samples[0]
	services, scoper := proxy.View.ServicesByHost(host), dc.base.revisions[proxy.View.Revision].scoper
	if len(services) == 0 || slices.ContainsFunc(services, func(svc *mesh.Service) bool { return scoper.Visible(svc, proxy.Namespace) }) {
		return
	}
	text := fmt.Sprintf("%s uses %s, which is not exported to its namespace. No Sidecar can import that host. Check the exportTo of %s.",
		c.id(), host, refText(services[0].Ref))
	if dc.CheckOnly && dc.stillCalls(t, c, host) && !dc.witnesses().Visibility(dc.network.PodOf(proxy), host).Works {
		dc.block(UnexportedGap, services[0].Ref, text)
	} else {
		dc.warnf("%s", text)
	}
}

// stillCalls reports whether a client's traffic to a host has neither ended nor been acknowledged.
func (dc *dailyCheck) stillCalls(t *target, c *client, host string) bool {
	uses := slices.DeleteFunc(dc.dependencies.Clients(host), func(r dependency.Record) bool {
		return r.Kind != dependency.Observed || r.Weak || !slices.Contains(c.ids, r.Client)
	})
	// A series lasts as long as its pod, so only the passthrough series shows when the traffic ended.
	isRouted := func(r dependency.Record) bool { return !r.Passthrough || r.FromServer() }
	if passthrough := slices.DeleteFunc(slices.Clone(uses), isRouted); len(passthrough) > 0 {
		uses = passthrough
	}
	return slices.ContainsFunc(uses, func(r dependency.Record) bool {
		if t.applied != nil {
			if entry, found := dc.imports.Acknowledgment(t.applied.Annotations, c.samples[0], r); found {
				dc.addAcknowledged(AcknowledgedTraffic{dc.findingOf(t, c.id()), withPort(host, r.Port), entry.Reason})
				return false
			}
		}
		return max(r.Idle, r.Quiet) < dependency.EndedAfter
	})
}
