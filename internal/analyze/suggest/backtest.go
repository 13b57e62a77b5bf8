package suggest

import (
	"cmp"
	"slices"
	"strings"

	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/audit/traffic"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
	"github.com/mesh-audit/mesh-audit/internal/shared/timeline"
)

// Backtest shows what Sidecars would have done to the last 7 days of traffic, had they been generated from the earlier days.
type Backtest struct {
	// Calls that those Sidecars omit.
	CutOff []Call `json:"cutOff"`
	// Calls that are kept only because of today's manifests or an undated traffic file. A week ago, those might have lacked the host.
	DeclaredOnly []Call `json:"declaredOnly,omitempty"`
	// Clients that have 7 days of data, but not the 14 dated days that the test needs.
	Untested []string `json:"untestedClients,omitempty"`
}

// Call is a client, as "namespace/workload", and a host that it uses.
type Call struct {
	Client string `json:"client"`
	Host   string `json:"host"`
}

// history has the evidence of a week ago, and the calls that began since. Older calls need no test, because every draft keeps them.
type history struct {
	past     *planner
	calls    []newCall
	untested []string
}

type newCall struct {
	dependency.Record
	client string
	proxy  *mesh.Proxy
	// declared is true if the client's own manifests or an undated file list the host.
	declared bool
}

// isNew reports whether a record is from the days that the planner ignores.
func (p *planner) isNew(r *dependency.Record) bool { return r.Age > 0 && r.Age <= p.ignored }

// isTestable reports whether a client has a week of evidence before the last week, and reported in the last week.
func (p *planner) isTestable(c *client) bool {
	return c.coverage.Dated > timeline.Week && c.coverage.Idle < timeline.Week &&
		p.dependencies.Coverage().Earlier(c.samples[0], timeline.Week).Dated >= minimumWindow
}

// newHistory returns nil if no selected client has enough dated traffic.
func (p *planner) newHistory() *history {
	if !slices.ContainsFunc(p.sidecarClients(), p.isTestable) {
		return nil
	}
	h := &history{past: p.weekAgo()}
	for _, c := range p.sidecarClients() {
		if c.hasPeriod() && !p.isTestable(c) {
			h.untested = append(h.untested, c.id())
		}
	}
	past := h.past
	past.targets = slices.DeleteFunc(past.targets, func(t *target) bool {
		return p.Namespace != "" && t.namespace != p.Namespace
	})
	h.findCalls()
	// Only the namespaces with a new call need drafts. A workload that did not exist yet could not have had a Sidecar of its own.
	affected := map[string]bool{}
	for _, call := range h.calls {
		affected[call.proxy.Namespace] = true
	}
	for _, t := range past.targets {
		t.clients = slices.DeleteFunc(t.clients, func(c *client) bool {
			return c.coverage.Status == traffic.Observed && c.coverage.Age == 0 && !c.coverage.UnknownPeriod && !c.isBatch()
		})
	}
	past.targets = slices.DeleteFunc(past.targets, func(t *target) bool { return !affected[t.namespace] || len(t.clients) == 0 })
	for _, t := range past.targets {
		t.needs = past.needsOf(t, t.clients, &t.absent)
	}
	return h
}

// weekAgo returns a planner for today's mesh that ignores the last week of traffic.
func (p *planner) weekAgo() *planner {
	past := p.at(p.Per)
	past.ignored = timeline.Week
	past.targets = nil
	past.gateways = nil
	past.labeled = nil
	past.clients = map[dependency.Client][]*client{}
	past.findTargets()
	past.assignEvidence()
	return past
}

func (h *history) findCalls() {
	p := h.past
	byNamespace := p.targetsByNamespace()
	for _, r := range p.dependencies.All() {
		if !p.isNew(&r) || r.Weak {
			continue
		}
		for _, c := range p.clients[r.Client] {
			if _, isOld := c.observed[r.Host]; !isOld {
				h.calls = append(h.calls, newCall{r, c.id(), c.samples[0], c.declared.has(r.Host)})
			}
		}
		_, exists := p.dependencies.PodLabels(r.Client)
		if !exists && p.clients[r.Client] == nil && len(byNamespace[r.Client.Namespace]) > 0 {
			standIns := p.dependencies.StandIns(r.Client)
			h.calls = append(h.calls, newCall{r, r.Client.String(), standIns[len(standIns)-1], false})
		}
	}
}

// backtest drafts the Sidecars of a level from the earlier days, and looks up each new call in their scopes.
func (h *history) backtest(level Level) (*Backtest, error) {
	p := h.past.at(level)
	drafts, err := p.drafts()
	if err != nil {
		return nil, err
	}
	omitted := h.omittedBy(drafts)
	p.observedOnly = true
	for _, d := range drafts {
		if d.isSplit() {
			d.needs = p.needsOf(d.target, d.clients)
		} else {
			d.needs = p.needsOf(d.target, d.clients, &d.target.absent)
		}
		p.writeHosts(d)
	}
	b := &Backtest{CutOff: []Call{}, Untested: h.untested}
	withoutManifests := h.omittedBy(drafts)
	listed := map[Call]bool{}
	for _, c := range h.calls {
		call := Call{c.client, c.Host}
		switch {
		case listed[call]:
		case omitted[call] && !c.declared:
			b.CutOff = append(b.CutOff, call)
		case withoutManifests[call], h.isOnlyListed(&c):
			b.DeclaredOnly = append(b.DeclaredOnly, call)
		}
		listed[call] = true
	}
	for _, list := range [][]Call{b.CutOff, b.DeclaredOnly} {
		slices.SortFunc(list, func(a, b Call) int { return cmp.Or(cmp.Compare(a.Client, b.Client), cmp.Compare(a.Host, b.Host)) })
	}
	return b, nil
}

// omittedBy returns the new calls that the drafts, or the Sidecars that they leave unchanged, omit.
func (h *history) omittedBy(drafts []*draft) map[Call]bool {
	omitted := map[Call]bool{}
	if len(h.calls) == 0 {
		return omitted
	}
	p := h.past
	after := p.newModel(p.current.Mesh().WithSidecars(p.withDrafts(drafts)))
	for _, c := range h.calls {
		if p.imports.Omits(after.scopeOf(c.proxy), c.proxy, c.Record) {
			omitted[Call{c.client, c.Host}] = true
		}
	}
	return omitted
}

// isOnlyListed reports whether an existing Sidecar lists the host of a call, although nothing required that a week ago.
func (h *history) isOnlyListed(c *newCall) bool {
	applied := h.past.base.scopeOf(c.proxy).Sidecar
	wasNeeded := func(t *target) bool {
		return t.applied == applied && t.namespace == c.proxy.Namespace && t.needs.has(c.Host)
	}
	listsHost := func(l *networking.IstioEgressListener) bool {
		return slices.ContainsFunc(l.GetHosts(), func(text string) bool { return strings.HasSuffix(text, "/"+c.Host) })
	}
	return applied != nil && slices.ContainsFunc(applied.Spec.GetEgress(), listsHost) && !slices.ContainsFunc(h.past.targets, wasNeeded)
}
