package diff

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// istiod's events concern the whole mesh, but some are inferred from the changes of proxies. For example, only ztunnel shows
// every changed policy and service of ambient mode, and a proxy can be pushed for endpoints that only other proxies have.

// Reasons why the push of an input is not completely known.
const (
	lacksProxies  = "a report has only some of the mesh's proxies"
	lacksPods     = "a report lacks the labels and status of pods"
	lacksBindings = "a saved report lacks the workloads and waypoints of services in ambient mode"
)

// ambientKinds are the kinds of events that can change what ztunnel receives.
var ambientKinds = []string{"ServiceEntry", "Endpoints", "Gateway", "AuthorizationPolicy", "PeerAuthentication"}

// pushSelected is push for audits that can omit proxies. If the events depend on those, it prices the selected proxies
// in a comparison of all.
func (c *comparer) pushSelected(o Options) {
	events, updates := c.events()
	needsAllProxies := len(c.unknownPushes[lacksProxies]) > 0
	if needsAllProxies && o.Unselected != nil {
		if base, head, err := o.Unselected(); err == nil {
			c.pushAsIn(compareProxies(base, head, o))
			return
		}
	}
	c.push(events, updates)
	c.out.Gaps = append(c.out.Gaps, c.unknownPushGaps()...)
}

// pushAsIn takes the push of the comparison's proxies from a comparison of all proxies, which it consumes.
func (c *comparer) pushAsIn(all *comparer) {
	events, updates := all.events()
	selected := map[proxyName]bool{}
	for i := range c.head.Proxies {
		selected[nameOf(c.head.Audit, &c.head.Proxies[i])] = !c.head.Proxies[i].Idle
	}
	for i := range all.pairs {
		p := &all.pairs[i]
		p.idle = 0
		p.names = slices.DeleteFunc(p.names, func(name string) bool {
			return !selected[proxyName{p.head.Kind, p.head.Namespace, name, all.head.Mesh.RemoteName(p.head.Cluster)}]
		})
	}
	all.push(events, updates)
	c.out.Push = all.out.Push
	c.out.Push.Inputs = nil
	for _, push := range all.out.Push.Inputs {
		in := &all.out.Inputs[all.inputs.index[push.Input]]
		push.Input = c.idOfSame(in)
		if push.Input != "" {
			c.out.Push.Inputs = append(c.out.Push.Inputs, push)
		}
	}
	c.out.Gaps = append(c.out.Gaps, all.unknownPushGaps()...)
}

// idOfSame returns the ID of another comparison's input. It is empty for an input that only an omitted proxy shows.
func (c *comparer) idOfSame(other *result.Input) string {
	i, isListed := c.inputs.byObject[objectOf(other.Ref())]
	if other.Kind != result.InputObject {
		i = slices.IndexFunc(c.out.Inputs, func(in result.Input) bool { return in.Kind == other.Kind && in.Text == other.Text })
		isListed = i >= 0
	}
	if !isListed {
		return ""
	}
	return c.out.Inputs[i].ID
}

func omitsProxies(a *result.Audit) bool {
	running := 0
	for i := range a.Proxies {
		if !a.Proxies[i].Idle {
			running++
		}
	}
	return running < a.Mesh.Proxies
}

// infersFromProxies records that the event of an input is inferred from the changes of all proxies.
func (c *comparer) infersFromProxies(input string) {
	if c.isPartial {
		c.markUnknownPush(lacksProxies, input)
	}
}

// markUnknownPush records that istiod might push more for some inputs than the audits show.
func (c *comparer) markUnknownPush(reason string, inputs ...string) {
	if c.unknownPushes == nil {
		c.unknownPushes = map[string][]string{}
	}
	c.unknownPushes[reason] = append(c.unknownPushes[reason], inputs...)
}

func (c *comparer) unknownPushGaps() (gaps []result.Gap) {
	for _, reason := range []string{lacksProxies, lacksPods, lacksBindings} {
		for _, id := range distinct(c.unknownPushes[reason]) {
			gaps = append(gaps, result.Gap{
				Kind: result.Assumed, Code: effect.UnknownPushCode, Object: c.out.Inputs[c.inputs.index[id]].Ref(), Beside: true,
				Text: "some pushes are unknown, and the push cost omits them, because " + reason,
			})
		}
	}
	return gaps
}
