package suggest

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
)

// dailyCheck finds the hosts in use that existing Sidecars omit. It is all that --check runs.
type dailyCheck struct {
	*invocation
	*evidence
	unreadLogs       []UnreadLog
	omitted          omissions
	withoutByteCount []string // the clients whose result depends on a response that their logs do not show
	signs            *Signs   // only reported with traffic data
	earlier          earlierFailures
	witnesses        func() *dependency.Witnesses
}

// omissions has the hosts that the existing Sidecar omits, for the evidence of a client or of a target.
type omissions map[*hostEvidence]omission

type omission struct {
	hosts needs               // with their dependencies
	uses  []dependency.Record // of those hosts
}

func newDailyCheck(r *invocation, ev *evidence, unreadLogs []UnreadLog) *dailyCheck {
	return &dailyCheck{
		invocation: r, evidence: ev, unreadLogs: unreadLogs, omitted: omissions{}, signs: &Signs{UnreadLogs: unreadLogs},
		witnesses: sync.OnceValue(func() *dependency.Witnesses { return ev.dependencies.ForPods(ev.network) }),
	}
}

// findOmissions reports and returns the missing hosts of all targets.
func (dc *dailyCheck) findOmissions() omissions {
	for _, t := range dc.targets {
		dc.findMissing(t)
	}
	if len(dc.withoutByteCount) > 0 {
		dc.warnf("The logs of %s do not show which passthrough traffic gets a response, so the metrics decided. "+
			"Add bytes_sent=%%BYTES_SENT%% and response_code=%%RESPONSE_CODE%% to the log format.", examples(dc.withoutByteCount))
	}
	return dc.omitted
}

// findMissing reports the hosts in use that a client would receive if no Sidecar applied to it.
func (dc *dailyCheck) findMissing(t *target) {
	for _, c := range t.clients {
		for _, host := range sortedKeys(c.observed) {
			dc.checkExport(t, c, host)
		}
		type use struct {
			dependency.Omission
			proxy *mesh.Proxy
		}
		var uses []use
		for _, proxy := range c.samples {
			for _, id := range c.ids {
				for _, o := range dc.imports.Omitted(id, proxy, dc.base.scopeOf(proxy)) {
					uses = append(uses, use{o, proxy})
				}
			}
		}
		slices.SortStableFunc(uses, func(a, b use) int { return cmp.Compare(a.Excuse, b.Excuse) })
		reported := needs{}
		for _, u := range uses {
			if reported.add(u.Host, u.Reason()) {
				dc.addMissing(t, &c.hostEvidence, u.proxy, c.id(), u.Omission)
			}
		}
	}
	for _, o := range dc.imports.OmittedFromAbsent(t.namespace, dc.base.scopeOf) {
		switch {
		case t.applied == nil, o.Sidecar.Key() != t.applied.Key(), dc.clients[o.Client] != nil:
		case o.Alternative == nil:
			dc.addMissing(t, &t.hostEvidence, o.Proxy, o.Client.String(), o.Omission)
		case dc.CheckOnly && o.Excuse == dependency.NoExcuse:
			dc.block("", t.applied.Ref(), fmt.Sprintf("Client %s uses host %s. This Sidecar does not import the host, but %s does. "+
				"Add the client's manifests to the input, so that mesh-audit can determine which of the two Sidecars applies to the client.",
				o.Client, o.Host, refText(o.Alternative.Ref())))
		}
	}
}

// reportOmission adds a finding, a note or an acknowledgment to the report.
func (dc *dailyCheck) reportOmission(t *target, client string, o dependency.Omission) {
	finding := dc.findingOf(t, client)
	if o.NeedsByteCount && !slices.Contains(dc.withoutByteCount, client) {
		dc.withoutByteCount = append(dc.withoutByteCount, client)
	}
	switch o.Excuse {
	case dependency.Acknowledged:
		for _, use := range o.ByPort() {
			dc.addAcknowledged(AcknowledgedTraffic{finding, withPort(use.Host, use.Port), use.Explanation})
		}
	case dependency.Ended, dependency.Harmless:
		dc.addNote(TrafficNote{Namespace: t.namespace, Client: client, Host: o.Host, Ended: o.Excuse == dependency.Ended})
	case dependency.NoExcuse:
		missing := MissingHost{Finding: finding, Host: o.Host, Declared: o.Kind != dependency.Observed}
		if o.Kind == dependency.Proxy {
			missing.Provider = o.Reason()
		}
		if o.Callout != nil {
			missing.Consequence = o.Callout.Consequence()
		}
		dc.report.Missing = append(dc.report.Missing, missing)
		if missing.Declared {
			return
		}
		for _, use := range o.ByPort() {
			dc.offerAnnotation(t, finding, o.Client.String(), trafficTo(use.Host, use.Port, o.UsesOf(use.Port)))
		}
	}
}

// addMissing reports a missing host, and adds it with everything that requests to it need. A repair skips acknowledged hosts.
func (dc *dailyCheck) addMissing(t *target, e *hostEvidence, proxy *mesh.Proxy, client string, o dependency.Omission) {
	dc.reportOmission(t, client, o)
	if o.Excuse == dependency.Acknowledged {
		return
	}
	r := o.Record
	declared := r.Kind != dependency.Observed
	found := needs{r.Host: r.Reason()}
	for _, host := range r.SharingPort() {
		found.add(host, "has the same pods as the observed destination "+r.Host)
	}
	graph := dc.routeGraph(dc.imports.Unscoped(proxy))
	if !declared && !r.Passthrough && !e.observed[r.Host] {
		graph.addEntryPoints(found, r.Host)
	}
	graph.addDependencies(found)
	earlier := dc.omitted[e]
	maps.Copy(found, earlier.hosts) // the first evidence for a host stays
	dc.omitted[e] = omission{found, append(earlier.uses, r)}
}

// lists reports whether a Sidecar imports a service for the target's proxies.
func (t *target) lists(s *sidecar, service entry) bool {
	return scope.Imports(t.scopes[0].View, s.Spec, t.namespace, service.namespace, service.host)
}
