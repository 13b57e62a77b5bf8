package diff

import (
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// markAssumedServices marks the resources that proxies seem to gain or lose because only one side has a route to a Service of
// another repository. The change neither creates nor deletes that Service, and the sizes do not count it.
func (c *comparer) markAssumedServices() {
	isPortAssumed := map[changedPort]bool{} // true if all of its changed clusters are assumed
	ofGateways := c.gatewayAudiences()
	for i := range c.out.Changes {
		change := &c.out.Changes[i]
		if change.Type == "rds" && ofGateways.Has(change.Audience) { // a gateway's virtual hosts come from routes, not from Services
			continue
		}
		change.Assumed = change.Kind == result.Lost && c.base.aloneAssumes(change.Service, c.head) ||
			change.Kind == result.Gained && c.head.aloneAssumes(change.Service, c.base)
		if rest, isOutbound := strings.CutPrefix(change.Resource, "outbound|"); isOutbound {
			number, _, _ := strings.Cut(rest, "|")
			port := changedPort{change.Kind, number}
			areOthersAssumed, hasOthers := isPortAssumed[port]
			isPortAssumed[port] = change.Assumed && (areOthersAssumed || !hasOthers)
		}
	}
	for i := range c.out.Changes {
		change := &c.out.Changes[i]
		port := changedPort{change.Kind, strings.TrimPrefix(change.Resource, "0.0.0.0_")} // of a shared listener or its route configuration
		change.Assumed = change.Assumed || change.Part == nil && isPortAssumed[port]
	}
	c.countOnlyAssumed()
}

// gatewayAudiences returns the audiences that have a gateway.
func (c *comparer) gatewayAudiences() sets.Set[string] {
	gateways, audiences := sets.New[string](), sets.New[string]()
	for i := range c.out.Groups {
		if g := &c.out.Groups[i]; g.Kind == result.Router {
			gateways.Insert(g.ID)
		}
	}
	for _, audience := range c.out.Audiences {
		if gateways.HasAny(audience.Groups...) {
			audiences.Insert(audience.ID)
		}
	}
	return audiences
}

func (c *comparer) countOnlyAssumed() {
	assumedAudiences, realAudiences := sets.New[string](), sets.New[string]()
	for i := range c.out.Changes {
		if change := &c.out.Changes[i]; change.Assumed {
			assumedAudiences.Insert(change.Audience)
		} else {
			realAudiences.Insert(change.Audience)
		}
	}
	if len(assumedAudiences) == 0 {
		return
	}
	onlyAssumed := c.groupsOf(assumedAudiences).Difference(c.groupsOf(realAudiences))
	for i := range c.out.Groups {
		g := &c.out.Groups[i]
		isRunning := !g.Idle && g.AssumedFor == ""
		if isRunning && onlyAssumed.Has(g.ID) && g.BaseBytes.Total == g.HeadBytes.Total {
			c.out.Summary.OnlyAssumed += len(g.Proxies)
		}
	}
}

func (c *comparer) groupsOf(audiences sets.Set[string]) sets.Set[string] {
	groups := sets.New[string]()
	for _, audience := range c.out.Audiences {
		if audiences.Has(audience.ID) {
			groups.Insert(audience.Groups...)
		}
	}
	return groups
}

type changedPort struct {
	kind   result.ChangeKind
	number string
}

// aloneAssumes reports whether a side assumes a Service that the other side lacks.
func (s *side) aloneAssumes(host string, other *side) bool {
	isAssumed := func(svc *result.Service) bool { return svc.OnlyInComparison }
	return slices.ContainsFunc(s.services[host], isAssumed) && len(other.services[host]) == 0
}
