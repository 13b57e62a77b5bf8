package diff

import (
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/edits"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
)

// explain gives each change its causes. A cause is a
// changed input that the change's own evidence names: the object a part comes
// from, the DestinationRule applied, the service, the reasons, the scope's
// Sidecar, in this order. Where none of these changed, it is what may act
// without being named: policies, the control plane, the proxy's own workload.
func (c *comparer) explain(x *pairView, list []*found) {
	c.setCauses(x, list)
	c.hazards(list)
}

func (c *comparer) setCauses(x *pairView, list []*found) {
	for _, f := range list {
		f.Inputs = c.idsOf(c.causes(x, f))
	}
}

// causeList has some inputs, by index and by ID.
type causeList struct {
	indexes []int
	ids     []string
}

// idsOf returns a read-only list. Consecutive changes often have the same causes, which can be hundreds.
func (c *comparer) idsOf(indexes []int) []string {
	if len(indexes) == 0 {
		return nil
	}
	if !slices.Equal(indexes, c.lastCauses.indexes) || edits.NoShortcuts {
		c.lastCauses = causeList{indexes, make([]string, len(indexes))}
		for n, i := range indexes {
			c.lastCauses.ids[n] = c.out.Inputs[i].ID
		}
	}
	return c.lastCauses.ids
}

// evidence returns the objects that can explain a change.
type evidence func(*pairView, *found) []object

// chooseEvidence lists the kinds of evidence in order of precedence. contentEvidence depends only on what is added or removed.
func (c *comparer) chooseEvidence() {
	c.filterPolicies = indexFilterPolicies(c.out.Inputs)
	c.contentEvidence = []evidence{c.partEvidence}
	if slices.ContainsFunc(c.out.Inputs, func(in result.Input) bool { return !isSidecar(in) }) {
		c.contentEvidence = append(c.contentEvidence, c.serviceEvidence, c.deployerEvidence)
	}
	c.evidence = slices.Concat([]evidence{c.fieldEvidence, c.refusalEvidence}, c.contentEvidence,
		[]evidence{c.reasonEvidence, scopeEvidence, c.routeEvidence, c.endpointEvidence, c.listenerEvidence})
}

// causes returns indexes of inputs, sorted.
func (c *comparer) causes(x *pairView, f *found) []int {
	switch len(c.out.Inputs) {
	case 0:
		return nil
	case 1:
		return []int{0}
	}
	if out := c.ambientCauses(x, f); len(out) > 0 {
		return out
	}
	if out := c.gatewayFilterCauses(x, f); len(out) > 0 {
		return out
	}
	if len(c.inputs.byObject) == 0 { // only settings change, and all evidence names resources
		return c.possibleCauses(x, f)
	}
	for _, tier := range c.evidence {
		if out := c.changed(tier(x, f)); len(out) > 0 {
			return c.withFilterPolicies(x, f, out)
		}
	}
	return c.possibleCauses(x, f)
}

// changed returns the inputs among the objects, except those whose edits istiod does not read.
func (c *comparer) changed(objects []object) []int {
	var out []int
	for _, o := range objects {
		if i, ok := c.inputs.byObject[o]; ok && !effect.OnlyRelabels(&c.out.Inputs[i]) {
			out = append(out, i)
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// fieldEvidence goes by what of a part is different.
func (c *comparer) fieldEvidence(x *pairView, f *found) []object {
	var out []object
	for _, field := range f.Fields {
		switch field {
		case "rule":
			out = append(out, rules(f, x.configCluster)...)
		case "endpoints":
			out = append(out, c.endpointObjects(x, f)...)
		}
	}
	return out
}

func rules(f *found, cluster string) []object {
	var out []object
	for _, parts := range [][]result.Part{f.Before, f.After} {
		for i := range parts {
			if namespace, name, ok := strings.Cut(text(parts[i].Rule), "/"); ok {
				out = append(out, object{"DestinationRule", namespace, name, cluster})
			}
		}
	}
	return out
}

// partEvidence is where the parts come from, the rules applied, and what lets routes
// lead where they do.
func (c *comparer) partEvidence(x *pairView, f *found) []object {
	out := append(rules(f, x.configCluster), c.grants(f)...)
	for _, parts := range [][]result.Part{f.Before, f.After} {
		out = slices.Grow(out, len(parts))
		for i := range parts {
			out = append(out, objectOf(parts[i].By))
			out = append(out, routers(parts[i].From, x.configCluster)...)
		}
	}
	if f.Type == "eds" {
		for _, v := range []groupView{x.base, x.head} {
			for _, r := range v.find("cds", f.Resource) {
				for i := range r.Parts {
					out = append(out, objectOf(r.Parts[i].By))
				}
			}
		}
	}
	return out
}

// routers are the objects that the routes of a virtual host come from, as Part.From has them.
func routers(from []string, cluster string) (out []object) {
	for _, text := range from {
		kind, name := "VirtualService", text
		if words := strings.Fields(text); len(words) > 1 {
			kind, name = words[0], words[1]
		}
		if namespace, name, ok := strings.Cut(name, "/"); ok {
			out = append(out, object{kind, namespace, name, cluster})
		}
	}
	return out
}

// grants are the ReferenceGrants that changed of the namespaces to which a route leads
// on one side alone, where on the other it leads nowhere.
func (c *comparer) grants(f *found) []object {
	const nowhere = "UnknownService"
	leadsNowhere := func(p result.Part) bool { return slices.Contains(p.To, nowhere) }
	if slices.ContainsFunc(f.Before, leadsNowhere) == slices.ContainsFunc(f.After, leadsNowhere) {
		return nil
	}
	sides := [2]map[string]bool{{}, {}}
	for i, parts := range [][]result.Part{f.Before, f.After} {
		for _, part := range parts {
			for _, to := range part.To {
				sides[i][to] = true
			}
		}
	}
	var out []object
	for i := range c.out.Inputs {
		o := objectOf(c.out.Inputs[i].Ref())
		if o.kind == "ReferenceGrant" && (c.leadsTo(o.namespace, sides[0], sides[1]) || c.leadsTo(o.namespace, sides[1], sides[0])) {
			out = append(out, o)
		}
	}
	return out
}

// leadsTo reports whether some clusters are of a namespace's services, and not among
// others.
func (c *comparer) leadsTo(namespace string, clusters, others map[string]bool) bool {
	for name := range clusters {
		cl, ok := parseCluster(name)
		if !ok || others[name] {
			continue
		}
		for _, s := range []*side{c.base, c.head} {
			if slices.ContainsFunc(s.services[cl.host], func(svc *result.Service) bool { return svc.Namespace == namespace }) {
				return true
			}
		}
	}
	return false
}

// serviceEvidence is the services that the change is sent for.
func (c *comparer) serviceEvidence(_ *pairView, f *found) []object {
	return c.servicesByHost.all(hostsOf(f), c.servicesOfHost)
}

func (c *comparer) servicesOfHost(host string) (out []object) {
	for _, s := range []*side{c.base, c.head} {
		for _, svc := range s.services[host] {
			out = append(out, c.inAllClusters(objectOf(svc.Ref))...)
		}
	}
	return out
}

// evidenceCache keeps the evidence that is the same for every scope. The zero value is ready to use.
// With 360 nodes, that saves 2% of the CPU time of suggest --ambient.
type evidenceCache[K comparable] struct{ known map[K][]object }

// all returns the objects of several keys, as a read-only list.
func (e *evidenceCache[K]) all(keys []K, find func(K) []object) (out []object) {
	if e.known == nil {
		e.known = map[K][]object{}
	}
	for _, key := range keys {
		objects, isKnown := e.known[key]
		if !isKnown || edits.NoShortcuts {
			objects = slices.Clip(find(key))
			e.known[key] = objects
		}
		if len(out) == 0 {
			out = objects
		} else {
			out = append(out, objects...)
		}
	}
	return out
}

func hostsOf(f *found) []string {
	hosts := []string{f.Service}
	for _, r := range []*result.Resource{f.base, f.head} {
		if r != nil {
			hosts = append(hosts, r.Service)
		}
	}
	for _, parts := range [][]result.Part{f.Before, f.After} {
		for i := range parts {
			hosts = append(hosts, parts[i].Service)
		}
	}
	if cl, ok := parseCluster(f.Resource); ok {
		hosts = append(hosts, cl.host)
	}
	slices.Sort(hosts)
	hosts = slices.Compact(hosts)
	return slices.DeleteFunc(hosts, func(h string) bool { return h == "" })
}

// reasonEvidence is the objects that the reasons name.
func (c *comparer) reasonEvidence(_ *pairView, f *found) []object {
	var out []object
	note := func(s *side, r *result.Resource) {
		if r == nil {
			return
		}
		for _, id := range r.Because {
			if int(id) < len(s.Reasons) {
				out = append(out, objectOf(s.Reasons[id].Object))
			}
		}
	}
	note(c.base, f.base)
	note(c.head, f.head)
	return out
}

// scopeEvidence is the Sidecars that decide the scopes.
func scopeEvidence(x *pairView, _ *found) []object {
	return []object{objectOf(x.base.scope.By), objectOf(x.head.scope.By)}
}

// routeEvidence is the VirtualServices that lead to a cluster: they pull
// services into a scope, and decide what a filtered gateway gets.
func (c *comparer) routeEvidence(x *pairView, f *found) []object {
	if f.Type != "cds" && f.Type != "eds" {
		return nil
	}
	out := append(c.refs(x.base).by[f.Resource], c.refs(x.head).by[f.Resource]...)
	for _, r := range []*result.Resource{f.base, f.head} {
		if r != nil && r.Service != "" {
			out = append(out, c.refs(x.base).byHost[r.Service]...)
			out = append(out, c.refs(x.head).byHost[r.Service]...)
		}
	}
	return out
}

func (c *comparer) endpointEvidence(x *pairView, f *found) []object { return c.endpointObjects(x, f) }

// listenerEvidence is the services in the route configurations that a listener's filter chains use.
func (c *comparer) listenerEvidence(x *pairView, f *found) (out []object) {
	for _, chain := range slices.Concat(f.Before, f.After) {
		for _, to := range chain.To {
			name, isRoutes := strings.CutPrefix(to, "rds ")
			if !isRoutes {
				continue
			}
			for _, routes := range slices.Concat(x.base.find("rds", name), x.head.find("rds", name)) {
				hosts := &found{}
				hosts.Before = xdslist.PartValues(routes)
				out = append(out, c.serviceEvidence(x, hosts)...)
			}
		}
	}
	return out
}
