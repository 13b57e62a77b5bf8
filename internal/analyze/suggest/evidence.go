package suggest

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"

	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/audit/scope"
	"github.com/mesh-audit/mesh-audit/audit/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
)

// evidence is what is known about the destinations of a client or a namespace.
type evidence struct {
	observed map[string]bool  // by host; true if seen as passthrough or blackhole traffic
	ports    map[string][]int // by host, if the data shows them
	related  needs            // observed from other workloads, such as another revision
	declared needs
	external needs // declared, but without a ServiceEntry in the input
	missing  needs // hosts in use that the Sidecar omits, with their dependencies
}

func newEvidence() evidence {
	return evidence{
		observed: map[string]bool{}, ports: map[string][]int{}, related: needs{}, declared: needs{}, external: needs{}, missing: needs{},
	}
}

// add stores a record of the evidence's own client, or of a related one.
func (e *evidence) add(r *dependency.Record, own bool) {
	switch {
	case r.Kind != dependency.Observed && r.Undefined && !strings.Contains(r.Host, ".svc."):
		e.external.add(r.Host, r.Reason())
	case r.Kind != dependency.Observed, r.Weak:
		e.declared.add(r.Host, r.Reason())
	case !own:
		e.related.add(r.Host, "observed from "+r.Client.Name)
	default:
		e.observed[r.Host] = e.observed[r.Host] || r.Passthrough
		if r.Port != 0 && !slices.Contains(e.ports[r.Host], r.Port) {
			e.ports[r.Host] = append(e.ports[r.Host], r.Port)
		}
	}
}

// assignEvidence distributes the records of the dependency index to the clients and targets.
func (p *planner) assignEvidence() {
	uncovered := p.uncoveredTCP()
	for _, t := range p.targets {
		p.declareNeighbors(t, uncovered)
		for _, r := range p.dependencies.OfApplication(dependency.Client{Namespace: t.namespace}) {
			t.add(&r, true)
		}
		for _, s := range t.scopes {
			t.declared.add(s.OutboundPolicy.GetEgressProxy().GetHost(), "egress proxy")
			declareUnnamed(t, s)
		}
	}
	for _, c := range p.allClients() {
		p.assignOwn(c)
	}
	for _, r := range p.dependencies.Named() {
		for _, c := range p.clients[r.Client] {
			c.named = append(c.named, r)
		}
	}
	byNamespace, elsewhere := p.targetsByNamespace(), p.workloadsOfOtherPrimaries()
	for _, r := range p.dependencies.All() {
		configured := r.Kind == dependency.Ingress || r.Kind == dependency.Scrape || r.Kind == dependency.Webhook
		if r.Client.Name == "" || p.clients[r.Client] != nil || configured || elsewhere[r.Client.String()] {
			continue
		}
		for _, t := range byNamespace[r.Client.Namespace] {
			p.assignAbsent(t, &r)
		}
	}
}

// declareUnnamed adds the services that applications reach without using their names.
func declareUnnamed(t *target, s *scope.Scope) {
	if host := dependency.APIServer(s.View); blocksUnknownHosts(s) && (s.Service(host) != nil || !s.View.Whole) {
		t.declared.add(host, "the Kubernetes API, whose address every pod has in its env")
	}
	for _, svc := range s.Services {
		if matchesAnyName(svc.Service) {
			t.declared.add(svc.Host, refText(svc.Ref)+" matches TCP connections by port or address range, whatever name the client uses")
		}
	}
}

func matchesAnyName(svc *mesh.Service) bool {
	if svc.Entry == nil || svc.Entry.Spec.GetResolution() != networking.ServiceEntry_NONE {
		return false
	}
	isRange := func(address string) bool {
		prefix, err := netip.ParsePrefix(address)
		return err == nil && !prefix.IsSingleIP()
	}
	isOpaque := func(port mesh.Port) bool { return port.Protocol.IsTCP() && !port.Protocol.IsTLS() }
	addresses := svc.Entry.Spec.GetAddresses()
	return slices.ContainsFunc(svc.Ports, isOpaque) && (len(addresses) == 0 || slices.ContainsFunc(addresses, isRange))
}

func blocksUnknownHosts(s *scope.Scope) bool {
	return s.OutboundPolicy != nil && s.OutboundPolicy.GetMode() == networking.OutboundTrafficPolicy_REGISTRY_ONLY
}

func mayBlockUnknownHosts(s *scope.Scope) bool {
	return blocksUnknownHosts(s) || !scope.MeshConfigKnown(s.View)
}

func (p *planner) assignOwn(c *client) {
	isSidecar := c.samples[0].Kind == mesh.SidecarProxy
	for _, id := range c.ids {
		for _, r := range p.dependencies.OfApplication(id) {
			own := slices.Contains(c.ids, r.Client)
			// The routes of a gateway are taken from its configuration.
			if isSidecar || own && (r.Kind == dependency.Observed || r.Kind == dependency.Proxy) {
				c.add(&r, own)
			}
		}
		c.forwarder = cmp.Or(c.forwarder, p.dependencies.Forwarder(id))
	}
	c.selector = applicationSelector(c)
}

// assignAbsent handles a client that has no proxy now, such as a finished pod or a deleted workload. If it returns,
// it gets the namespace's Sidecar, unless its labels match an application. Unknown labels might be those of a workload
// with a similar name, or of any batch workload.
func (p *planner) assignAbsent(t *target, r *dependency.Record) {
	t.absent.add(r, false)
	labels, known := p.dependencies.PodLabels(r.Client)
	for _, c := range t.clients {
		similar := strings.HasPrefix(r.Client.Name, c.name+"-") || strings.HasPrefix(r.Client.Name+"-", c.selector["app"]+"-")
		if snapshot.Selects(c.selector, labels) || !known && (similar || c.isTransient()) {
			c.add(r, false)
		}
	}
	if known || r.Kind != dependency.Observed {
		return
	}
	name := r.Client.String()
	if t.strangers[name] == nil {
		t.strangers[name] = new(newEvidence())
	}
	t.strangers[name].add(r, true)
}

// isTransient reports whether the next run of a client probably has another name.
func (c *client) isTransient() bool {
	return !slices.Contains([]string{"deployment", "statefulset", "daemonset", "replicaset", "rollout", "cronjob"}, c.kind)
}
