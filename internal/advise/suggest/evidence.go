package suggest

import (
	"cmp"
	"fmt"
	"math"
	"net/netip"
	"slices"
	"strings"
	"time"

	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
	"github.com/mesh-audit/mesh-audit/internal/lib/background"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic/timeline"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// evidence is what the mesh and the traffic data show about the hosts that each client uses. It is read-only once built.
type evidence struct {
	*baseline
	force    bool // insufficient traffic data is accepted
	targets  []*target
	whole    *evidence // with the targets of all namespaces; set by inNamespace
	gateways []*client
	clients  map[dependency.Client][]*client
}

// evidenceBuilder fills in an evidence value.
type evidenceBuilder struct {
	*evidence
	ignored time.Duration
}

// gatherEvidence ignores the most recent part of the traffic data, if that duration is not 0.
func gatherEvidence(b *baseline, ignored time.Duration, force bool) *evidence {
	waitForRecords := background.Start(b.dependencies.All)
	builder := evidenceBuilder{groupClients(b), ignored}
	waitForRecords()
	builder.force = force && !b.traffic.Expired()
	builder.assignEvidence()
	return builder.evidence
}

// inNamespace returns the evidence with only the targets of a namespace. "" selects all of them.
func (ev *evidence) inNamespace(namespace string) *evidence {
	selected := *ev
	selected.targets = slices.DeleteFunc(slices.Clone(ev.targets), func(t *target) bool { return namespace != "" && t.namespace != namespace })
	selected.whole = ev
	return &selected
}

// hostEvidence is what is known about the destinations of a client or a namespace.
type hostEvidence struct {
	observed map[string]bool          // by host; true if seen as passthrough or blackhole traffic
	ages     map[string]time.Duration // the time since each observed host was first used
	related  needs                    // observed from other workloads, such as another revision
	declared needs
	external needs // declared, but without a ServiceEntry in the input
}

func newHostEvidence() hostEvidence {
	return hostEvidence{
		observed: map[string]bool{}, ages: map[string]time.Duration{},
		related: needs{}, declared: needs{}, external: needs{},
	}
}

// add stores a record of the evidence's own client, or of a related one.
func (e *hostEvidence) add(r *dependency.Record, own bool) {
	switch {
	case r.Kind != dependency.Observed && r.Undefined && !strings.Contains(r.Host, ".svc."):
		e.external.add(r.Host, r.Reason())
	case r.Kind != dependency.Observed, r.Weak:
		e.declared.add(r.Host, r.Reason())
	case r.HasEnded && r.Idle >= 400*timeline.Day:
		e.related.add(r.Host, "observed before a gap in the metrics")
	case r.HasEnded:
		e.related.add(r.Host, "observed in the last 400 days")
	case !own:
		e.related.add(r.Host, "observed from "+r.Client.Name)
	default:
		e.observed[r.Host] = e.observed[r.Host] || r.Passthrough
		e.ages[r.Host] = max(e.ages[r.Host], r.Age)
		if r.Undated {
			e.ages[r.Host] = math.MaxInt64 // not known to be new
		}
	}
}

// known returns the records as they were before the ignored days. An undated record then counts as declared.
func (eb *evidenceBuilder) known(records []dependency.Record) []dependency.Record {
	if eb.ignored == 0 {
		return records
	}
	var earlier []dependency.Record
	for _, r := range records {
		r.Weak = r.Weak || r.Undated && r.Age <= eb.ignored
		if r.Undated || !beganWithin(&r, eb.ignored) {
			r.Age = max(r.Age-eb.ignored, 0)
			earlier = append(earlier, r)
		}
	}
	return earlier
}

// assignEvidence distributes the records of the dependency index to the clients and targets.
func (eb *evidenceBuilder) assignEvidence() {
	for _, t := range eb.targets {
		if !eb.onlyClients {
			t.declareOwnServices()
		}
	}
	eb.keepServicesOfMissingKinds()
	for _, t := range eb.targets {
		for _, r := range eb.known(eb.dependencies.OfApplication(dependency.Client{Namespace: t.namespace})) {
			if !eb.omitsRecord(&r) {
				t.add(&r, true)
			}
		}
		for _, s := range t.scopes {
			t.declared.add(s.OutboundPolicy.GetEgressProxy().GetHost(), "egress proxy")
			declareUnnamed(t, s)
		}
	}
	for _, c := range eb.allClients() {
		eb.assignOwn(c)
	}
	reporting := eb.markReporting()
	byNamespace, elsewhere := eb.targetsByNamespace(), eb.workloadsOfOtherPrimaries()
	for _, r := range eb.known(eb.dependencies.All()) {
		configured := r.Kind == dependency.Ingress || r.Kind == dependency.Scrape || r.Kind == dependency.Webhook
		if r.Client.Name == "" || eb.clients[r.Client] != nil || configured || elsewhere[r.Client.String()] {
			continue
		}
		if eb.omitsRecord(&r) {
			continue
		}
		for _, t := range byNamespace[r.Client.Namespace] {
			eb.assignAbsent(t, &r)
			if _, exists := eb.dependencies.PodLabels(r.Client); !exists && r.FromServer() && !reporting[r.Client] {
				t.finishedClient = cmp.Or(t.finishedClient, r.Client.Name)
			}
		}
	}
	eb.assignEnded(byNamespace, elsewhere)
	eb.weighEvidence()
	for _, targets := range byNamespace {
		handDownCanaries(targets)
	}
}

// assignEnded keeps the hosts of calls that might be yearly. A needed host only limits narrowing, so no removed import is restored.
func (eb *evidenceBuilder) assignEnded(byNamespace map[string][]*target, elsewhere map[string]bool) {
	for _, r := range eb.dependencies.MightRecur() {
		isDeleted := r.Undefined && eb.inventory().Host(r.Host).Presence == inventory.Absent
		if isDeleted || elsewhere[r.Client.String()] {
			continue
		}
		for _, c := range eb.clients[r.Client] {
			c.add(&r, true)
		}
		for _, t := range byNamespace[r.Client.Namespace] {
			if r.Client.Name == "" {
				t.add(&r, true)
			} else if eb.clients[r.Client] == nil {
				eb.assignAbsent(t, &r)
			}
		}
	}
}

// markReporting finds the clients whose own proxies reported outbound traffic, including those outside the input.
func (eb *evidenceBuilder) markReporting() map[dependency.Client]bool {
	reporting := map[dependency.Client]bool{}
	for _, o := range eb.dependencies.Observations() {
		if o.DestinationOnly || !o.Undated && o.Age <= eb.ignored {
			continue
		}
		reporting[dependency.Client{Namespace: o.Namespace, Name: o.Workloads[0]}] = true
		for _, id := range o.Clients {
			for _, c := range eb.clients[id] {
				c.reported = true
			}
		}
	}
	return reporting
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

func (eb *evidenceBuilder) assignOwn(c *client) {
	isSidecar := c.samples[0].Kind == mesh.SidecarProxy
	for _, id := range c.ids {
		for _, r := range eb.known(eb.dependencies.OfApplication(id)) {
			if eb.omitsRecord(&r) {
				continue
			}
			own := slices.Contains(c.ids, r.Client)
			// The routes of a gateway are taken from its configuration.
			if isSidecar || own && (r.Kind == dependency.Observed || r.Kind == dependency.Proxy) {
				c.add(&r, own)
			}
		}
		c.forwarder = cmp.Or(c.forwarder, eb.dependencies.Forwarder(id))
	}
	if c.forwarder != "" {
		c.keepsImports = fmt.Sprintf("%s is %s. A list of hosts would soon be out of date.", c.workload(), c.forwarder)
	}
	c.selector = applicationSelector(c)
}

// assignAbsent handles a client that has no proxy now, such as a finished pod or a deleted workload. If it returns,
// it gets the namespace's Sidecar, unless its labels match an application. Unknown labels might be those of a workload
// with a similar name, or of any batch workload.
func (eb *evidenceBuilder) assignAbsent(t *target, r *dependency.Record) {
	t.absent.add(r, false)
	labels, known := eb.dependencies.PodLabels(r.Client)
	for _, c := range t.clients {
		if snapshot.Selects(c.selector, labels) || !known && (c.resembles(r.Client) || c.isTransient()) {
			c.add(r, false)
		}
	}
}

// resembles reports whether an absent client might be another version of this one.
func (c *client) resembles(absent dependency.Client) bool {
	return strings.HasPrefix(absent.Name, c.name+"-") || strings.HasPrefix(absent.Name+"-", c.selector["app"]+"-")
}

// isTransient reports whether the next run of a client probably has another name.
func (c *client) isTransient() bool {
	return !slices.Contains([]string{"deployment", "statefulset", "daemonset", "replicaset", "rollout", "cronjob"}, c.kind)
}
