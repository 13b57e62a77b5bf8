package suggest

import (
	"github.com/mesh-audit/mesh-audit/internal/lib/background"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/edits"
	"github.com/mesh-audit/mesh-audit/internal/trace/reach"
)

// startAhead begins work of a later stage on a spare core, unless an earlier round of drafts has done so.
// The caller must wait for all of it, so that the caches never depend on timing.
func (p *proposer) startAhead(work func()) (wait func()) {
	if p.isAmended() || edits.NoShortcuts {
		return func() {}
	}
	finish := background.Start(func() struct{} {
		work()
		return struct{}{}
	})
	return func() { finish() }
}

// prepareNetwork fills the caches of the current network with one known request to each host. With 4,000 services,
// that is over half of the work of verifyRequests. Nothing else may use the network meanwhile, or change the drafts' needs.
func (v *verifier) prepareNetwork(drafts []*draft) {
	v.network.AdoptNamespaces(v.network) // as the comparison will, because Sidecars add no namespace or service
	isPrepared := map[string]bool{}
	for _, d := range drafts {
		for _, host := range sortedKeys(d.needs) {
			if v.ctx.Err() != nil {
				return
			}
			if proxy := d.runningProxy(); proxy != nil && !isPrepared[host] {
				isPrepared[host] = true
				v.prepareRequests(proxy, host)
			}
		}
	}
}

func (v *verifier) prepareRequests(client *mesh.Proxy, host string) {
	for _, destination := range reach.DestinationsOf(client.View, host) {
		request := destination.Request
		request.Source = v.network.PodOf(client).Source()
		_, _ = v.network.Fingerprint(request) // the comparison reports an invalid request
	}
}

// runningProxy returns nil if all clients are idle.
func (d *draft) runningProxy() *mesh.Proxy {
	for _, c := range d.clients {
		if len(c.proxies) > 0 {
			return c.proxies[0]
		}
	}
	return nil
}

// prepareLevels drafts the other levels for compareLevels. It uses no network, so it can run while requests are traced.
// Nothing else may draft Sidecars or change the requirements meanwhile.
func (p *proposer) prepareLevels() {
	if !p.comparesLevels() {
		return
	}
	for _, own := range p.draftersToCompare(p.proposedLevel()) {
		if own != p.drafter && p.ctx.Err() == nil {
			_, _ = own.summarizeDrafts() // compareLevels reports the error
		}
	}
}
