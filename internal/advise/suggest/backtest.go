package suggest

import (
	"cmp"
	"slices"
	"strings"
	"time"

	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic/timeline"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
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
	invocation *invocation
	past       *requirements
	calls      []newCall
	untested   []string
}

type newCall struct {
	dependency.Record
	client string
	proxy  *mesh.Proxy
	// declared is true if the client's own manifests or an undated file list the host.
	declared bool
}

// beganWithin reports whether the first use in a record is known to be in the most recent period.
func beganWithin(r *dependency.Record, period time.Duration) bool {
	return r.Age > 0 && r.Age <= period
}

// isTestable reports whether a client has a week of evidence before the last week, and reported in the last week.
func (ev *evidence) isTestable(c *client) bool {
	return c.coverage.Dated > timeline.Week && c.coverage.Idle < timeline.Week &&
		ev.dependencies.Coverage().Earlier(c.samples[0], timeline.Week).Dated >= minimumWindow
}

// newHistory returns nil if no selected client has enough dated traffic.
func newHistory(r *invocation, today *evidence) *history {
	if !slices.ContainsFunc(today.sidecarClients(), today.isTestable) {
		return nil
	}
	past := gatherEvidence(today.baseline, timeline.Week, today.force).inNamespace(r.Namespace)
	h := &history{invocation: r, calls: findNewCalls(past)}
	for _, c := range today.sidecarClients() {
		if c.hasPeriod() && !today.isTestable(c) {
			h.untested = append(h.untested, c.id())
		}
	}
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
	h.past = newRequirements(past, nil)
	return h
}

// findNewCalls returns the calls that began in the week which some evidence ignores.
func findNewCalls(past *evidence) (calls []newCall) {
	byNamespace := past.targetsByNamespace()
	for _, r := range past.dependencies.All() {
		if !beganWithin(&r, timeline.Week) || r.Weak {
			continue
		}
		for _, c := range past.clients[r.Client] {
			if _, isOld := c.observed[r.Host]; !isOld {
				calls = append(calls, newCall{r, c.id(), c.samples[0], c.declared.has(r.Host)})
			}
		}
		_, exists := past.dependencies.PodLabels(r.Client)
		if !exists && past.clients[r.Client] == nil && len(byNamespace[r.Client.Namespace]) > 0 {
			standIns := past.dependencies.StandIns(r.Client)
			calls = append(calls, newCall{r, r.Client.String(), standIns[len(standIns)-1], false})
		}
	}
	return calls
}

// backtest drafts the Sidecars of a level from the earlier days, and looks up each new call in their scopes.
func (h *history) backtest(level Level) (*Backtest, error) {
	past := newTrialDrafter(h.invocation, h.past, level)
	past.ignoresUses = true
	drafts, err := past.drafts()
	if err != nil {
		return nil, err
	}
	omitted := h.omittedBy(drafts)
	for _, d := range drafts {
		if d.isSplit() {
			d.needs = past.observedNeedsOf(d.target, d.clients)
		} else {
			d.needs = past.observedNeedsOf(d.target, d.clients, &d.target.absent)
		}
		past.writeHosts(d)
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
	after := h.past.newModel(h.past.current.Mesh().WithSidecars(h.past.withDrafts(drafts)))
	for _, c := range h.calls {
		if h.past.imports.Omits(after.scopeOf(c.proxy), c.proxy, c.Record) {
			omitted[Call{c.client, c.Host}] = true
		}
	}
	return omitted
}

// isOnlyListed reports whether an existing Sidecar lists the host of a call, although nothing required that a week ago.
func (h *history) isOnlyListed(c *newCall) bool {
	applied := h.past.base.scopeOf(c.proxy).Sidecar
	wasNeeded := func(t *target) bool {
		return t.applied == applied && t.namespace == c.proxy.Namespace && h.past.needsOfTarget(t).has(c.Host)
	}
	listsHost := func(l *networking.IstioEgressListener) bool {
		return slices.ContainsFunc(l.GetHosts(), func(text string) bool { return strings.HasSuffix(text, "/"+c.Host) })
	}
	return applied != nil && slices.ContainsFunc(applied.Spec.GetEgress(), listsHost) && !slices.ContainsFunc(h.past.targets, wasNeeded)
}
