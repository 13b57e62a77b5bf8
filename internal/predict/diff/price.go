package diff

import (
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// Trigger is a change that makes istiod push, but leaves the size of the configuration about the same.
type Trigger struct {
	// Kind is istiod's name for the change: Endpoints, ServiceEntry for any service, or the kind of an Istio resource.
	// Address is one workload or service in ambient mode.
	// It is empty for a push of all configuration.
	Kind   string
	Object result.Ref
	// Service is required for the kinds Endpoints and ServiceEntry. Its Host, Ref, Headless and HTTP fields are used.
	Service *result.Service
	// New marks a resource that the audit lacks. Service can then be a similar service in the same namespace.
	New bool
}

// PushCost is what istiod sends for one Trigger.
type PushCost struct {
	Proxies int
	Bytes   int64
	// AllEndpoints is the size of all endpoints (EDS) of the proxies that receive any.
	AllEndpoints int64
}

// EndpointPush returns the bytes of Envoy configuration that istiod pushes when one endpoint of a service changes.
// The service's HTTP field must be set.
func EndpointPush(a *result.Audit, s *result.Service) (bytes int64) {
	return PushCosts(a, []Trigger{{Kind: "Endpoints", Object: s.Ref, Service: s}})[0].Bytes
}

// PushCosts returns the configuration that istiod pushes for each trigger.
// VirtualServices and DestinationRules require the Uses of the audit's scopes.
func PushCosts(a *result.Audit, triggers []Trigger) []PushCost {
	both := newSide(a)
	c := &comparer{
		base: both, head: both, out: &result.Diff{},
		facts: map[*result.Scope]*scopeFacts{}, gained: map[scopePair]*gains{}, listFacts: map[[2]listID]*scopeFacts{},
	}
	events := make([]*event, len(triggers))
	for i := range triggers {
		events[i] = triggers[i].event()
	}
	c.setInterest(events)
	costs := make([]PushCost, len(triggers))
	recipients, ofHosts := c.recipients(), map[hostsKey]delivery{}
	for i, e := range events {
		if e.kind == "Address" {
			costs[i] = addressCost(a)
			continue
		}
		clear(ofHosts)
		for _, r := range recipients {
			s := c.sentTo(r.pairs[0], e)
			if triggers[i].New && !s.lds {
				s = c.sentForNew(r.pairs[0], e, s)
			}
			if triggers[i].New && s.lds && !c.rulesOf(r.pairs[0]).PartialUpdates {
				s.cds.all = s.cds.all || triggers[i].Kind == "VirtualService" || triggers[i].Kind == "Sidecar"
				s.eds.all = s.eds.all || triggers[i].Kind == "DestinationRule" || triggers[i].Kind == "Sidecar"
			}
			c.addCost(&costs[i], r, s, ofHosts)
		}
	}
	return costs
}

// addressCost returns the cost of sending a workload of average size to every proxy that subscribes to workloads (WDS).
func addressCost(a *result.Audit) (cost PushCost) {
	for i := range a.Groups {
		if g := &a.Groups[i]; g.Counts.WDS > 0 {
			cost.Proxies += g.Proxies
			cost.Bytes += int64(g.Proxies) * g.Bytes.WDS / int64(g.Counts.WDS)
		}
	}
	return cost
}

func (t *Trigger) event() *event {
	e := &event{kind: t.Kind, object: objectOf(t.Object), forced: t.Kind == ""}
	if s := t.Service; s != nil {
		e.hosts = []string{s.Host}
		e.service = objectOf(s.Ref)
		if s.Headless && s.Ref.Kind == "Service" {
			e.headless = headlessKind(s)
		}
	}
	if t.New && (t.Kind == "VirtualService" || t.Kind == "DestinationRule") { // the importers of their namespace receive them
		e.kind = "ServiceEntry"
	}
	return e
}

// sentForNew adds what a proxy receives for a new public resource to what it receives for a similar one.
func (c *comparer) sentForNew(p *pair, e *event, similar sent) sent {
	isNeighbor := p.head.Namespace == e.object.namespace
	importsAll := c.headScope(p).By.IsZero()
	if e.kind == "ServiceEntry" && (isNeighbor || importsAll) || e.kind == "Sidecar" && isNeighbor {
		return service(e.hosts)
	}
	return similar
}

// recipients are groups for which istiod decides every push in the same way.
type recipients struct {
	pairs     []*pair
	proxies   int
	endpoints int64                 // bytes of EDS, summed over the proxies
	whole     map[wholeTypes]volume // see wholeCost
}

// wholeTypes is a value of sent without its hosts.
type wholeTypes struct{ lds, rds, nds, ecds, anyCDS, allCDS, allEDS bool }

func typesOf(s sent) wholeTypes {
	return wholeTypes{s.lds, s.rds, s.nds, s.ecds, s.cds.any, s.cds.all, s.eds.all}
}

// recipients merges the groups of a scope, so that the work grows with the scopes and not with the workloads.
func (c *comparer) recipients() (list []*recipients) {
	type key struct{ scope, namespace, kind, cluster, unimported string }
	byKey := map[key]*recipients{}
	for i := range c.head.Groups {
		g := &c.head.Groups[i]
		p := &pair{base: g, head: g}
		imported := c.clusterFacts(c.headScope(p))
		unimported := slices.DeleteFunc(served(g), func(host string) bool { return imported.of(host) != nil || !c.interest.hosts[host] })
		k := key{g.Scope, g.Namespace, g.Kind, g.Cluster, strings.Join(unimported, " ")}
		r := byKey[k]
		if r == nil {
			r = &recipients{whole: map[wholeTypes]volume{}}
			byKey[k] = r
			list = append(list, r)
		}
		r.pairs = append(r.pairs, p)
		r.proxies += g.Proxies
		r.endpoints += int64(g.Proxies) * g.Bytes.EDS
	}
	return list
}

// hostsKey identifies the resources of single hosts in the pushes for one trigger. Scopes without a Sidecar share their clusters.
type hostsKey struct {
	clusters [2]listID
	types    wholeTypes
	hosts    int
}

// addCost adds the complete xDS types, whose sizes differ between groups, and the resources of single hosts, whose sizes do not.
func (c *comparer) addCost(cost *PushCost, r *recipients, s sent, ofHosts map[hostsKey]delivery) {
	if s.isEmpty() {
		return
	}
	whole := s
	whole.cds.hosts = nil
	whole.eds.hosts = nil
	total := c.wholeCost(r, whole)
	p := r.pairs[0]
	key := hostsKey{idOfClusters(c.headScope(p)), typesOf(s), len(s.cds.hosts) + len(s.eds.hosts)}
	hosts, known := ofHosts[key]
	if !known {
		delivered := c.deliver(p, s)
		hosts = delivery{delivered["eds"].sent, delivered.bytes() - c.deliver(p, whole).bytes()}
		ofHosts[key] = hosts
	}
	if hosts.sent {
		total.count = int64(r.proxies)
	}
	cost.Proxies += int(total.count)
	cost.Bytes += total.bytes + int64(r.proxies)*hosts.bytes
	if s.eds.any {
		cost.AllEndpoints += r.endpoints
	}
}

// wholeCost returns the number of proxies that receive a push without hosts, and its total size.
func (c *comparer) wholeCost(r *recipients, s sent) volume {
	key := typesOf(s)
	total, known := r.whole[key]
	if known {
		return total
	}
	for _, p := range r.pairs {
		if d := c.deliver(p, s); d.any() {
			total.add(volume{1, d.bytes()}, int64(p.head.Proxies))
		}
	}
	r.whole[key] = total
	return total
}
