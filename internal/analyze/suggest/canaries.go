package suggest

import (
	"slices"
	"strings"
)

const canarySuffix = "-canary"

// isCanary reports a trial Sidecar for a workload. A workload that is itself named web-canary can have a permanent one.
func (t *target) isCanary() bool {
	if !t.hasSelector() {
		return false
	}
	isNamedAfter := func(c *client) bool { return c.name == t.applied.Name }
	return strings.Contains("-"+t.applied.Name, canarySuffix) && !slices.ContainsFunc(t.clients, isNamedAfter)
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
	t.canaries = append(t.canaries, canary.clients...)
	for _, c := range canary.clients {
		for host := range c.observed {
			t.absent.related.add(host, "observed from "+c.name)
		}
		t.absent.related.merge(c.related)
		t.absent.declared.merge(c.declared)
		t.absent.external.merge(c.external)
	}
	if !canary.isScoped() || lists(canary.applied, canary.namespace, entry{"*", "*"}) {
		return
	}
	// The user might have added a host that no data shows.
	for _, svc := range canary.scopes[0].Services {
		if svc.Namespace != t.namespace {
			t.absent.declared.add(svc.Host, "imported by "+refText(canary.applied.Ref()))
		}
	}
}
