package suggest

import (
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
)

const canarySuffix = "-canary"

// isCanary reports a trial Sidecar for a workload. A workload that is itself named web-canary can have a permanent one.
func (t *target) isCanary() bool {
	if !t.hasSelector() {
		return false
	}
	permanentName := sidecarName(t.applied.Spec.GetWorkloadSelector().GetLabels(), t.clients)
	isNamedAfter := func(c *client) bool { return c.name == t.applied.Name }
	isPermanent := t.applied.Name == permanentName || slices.ContainsFunc(t.clients, isNamedAfter)
	return strings.Contains("-"+t.applied.Name, canarySuffix) && !isPermanent
}

// handDownCanaries gives the hosts of a namespace's canary Sidecars to the Sidecar that applies after they are deleted.
func handDownCanaries(targets []*target) {
	for _, canary := range targets {
		for _, t := range targets {
			if canary.isCanary() && !t.hasSelector() {
				t.inheritFrom(canary)
			}
		}
	}
}

func (t *target) inheritFrom(canary *target) {
	t.canaries = append(t.canaries, canary)
	for _, c := range canary.clients {
		for host := range c.observed {
			t.absent.related.add(host, "observed from "+c.name)
		}
		t.absent.related.merge(c.related)
		t.absent.declared.merge(c.declared)
		t.absent.external.merge(c.external)
	}
	t.absent.declared.merge(canary.listedHosts())
}

// listedHosts returns the services of other namespaces that a canary imports. The user might have added one that no data shows.
func (t *target) listedHosts() needs {
	hosts := needs{}
	if !t.isScoped() || t.lists(t.applied, entry{"*", "*"}) {
		return hosts
	}
	for _, svc := range t.scopes[0].Services {
		if svc.Namespace != t.namespace {
			hosts.add(svc.Host, "imported by "+refText(t.applied.Ref()))
		}
	}
	return hosts
}

func (t *target) canaryClients() (clients []*client) {
	for _, canary := range t.canaries {
		clients = append(clients, canary.clients...)
	}
	return clients
}

// lostWithout returns the hosts that the clients of a canary would lose in the scope that applies after it is deleted.
func (dr *drafter) lostWithout(canary *target, fallback *scope.Scope) needs {
	lost := needs{}
	if fallback.Sidecar == nil {
		return lost
	}
	repaired := needs{}
	for _, c := range canary.clients {
		repaired.merge(dr.omitted[&c.hostEvidence].hosts)
	}
	for _, hosts := range []needs{dr.needsOfTarget(canary), canary.listedHosts(), repaired} {
		for host := range hosts {
			isInCanary := repaired.has(host) || dr.importsHost(canary.scopes[0], host)
			if isInCanary && !dr.importsHost(fallback, host) {
				lost.add(host, "imported by "+refText(canary.applied.Ref()))
			}
		}
	}
	return lost
}

// importsHost reports whether the Sidecar of a scope imports a host, which the input need not define.
func (dr *drafter) importsHost(s *scope.Scope, host string) bool {
	if s.View.ServicesByHost(host) == nil {
		return scope.Imports(s.View, s.Sidecar.Spec, s.Namespace, dr.index(s.View).NamespaceOf(host), host)
	}
	svc := s.Service(host)
	return svc != nil && !svc.Pulled
}

// missingForCanaries returns the hosts that a target's Sidecar must gain before the canaries are deleted. A repair adds none.
func (dr *drafter) missingForCanaries(t *target) needs {
	missing := needs{}
	if dr.AddOnly {
		return missing
	}
	for _, canary := range t.canaries {
		missing.merge(dr.lostWithout(canary, t.scopes[0]))
	}
	return missing
}

// warnOfLoneCanary covers a namespace whose Sidecar applies to no workload now, so that a change of it cannot be verified.
func (dr *drafter) warnOfLoneCanary(canary *target) {
	inherits := func(t *target) bool { return slices.Contains(t.canaries, canary) }
	if !canary.isCanary() || slices.ContainsFunc(dr.targets, inherits) {
		return
	}
	unlabeled := dependency.Client{Namespace: canary.namespace, Name: canary.applied.Name}
	standIn := dependency.NewStandIn(canary.clients[0].samples[0], unlabeled, nil)
	fallback := dr.base.scopeOf(standIn)
	if lost := dr.lostWithout(canary, fallback); len(lost) > 0 {
		dr.warnf("%s omits %s. Before you delete %s, copy its hosts to the namespace's Sidecar.",
			refText(fallback.Sidecar.Ref()), examples(sortedKeys(lost)), refText(canary.applied.Ref()))
	}
}
