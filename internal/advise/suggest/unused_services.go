package suggest

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/resource/unseen"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// UsageReview decides, for scope, what the traffic data shows about the services in use.
type UsageReview struct {
	*advisor
	review   *trafficReview
	mismatch *unfitTrafficError // nil if the data fits the mesh
}

// ReviewUsage gathers the evidence that Run would use. The index can have idle pods that the computation lacks.
// Of the options, only Traffic and Namespace apply.
func ReviewUsage(ctx context.Context, current *audit.Computation, dependencies *dependency.Index, o Options) *UsageReview {
	b := newUsageBaseline(current, dependencies, o.Traffic)
	return newUsageReview(newInvocation(ctx, b, o), gatherEvidence(b, 0, false))
}

func newUsageReview(r *invocation, ev *evidence) *UsageReview {
	return &UsageReview{
		advisor:  &advisor{invocation: r, requirements: newRequirements(ev, nil)},
		review:   &trafficReview{r, ev.inNamespace(r.Namespace)},
		mismatch: (&trafficReview{r, ev}).observe(),
	}
}

// AcceptsTraffic reports whether Run can use the traffic data.
func (u *UsageReview) AcceptsTraffic() bool {
	return u.mismatch == nil && u.review.checkPeriods(false) == nil
}

// AcceptsTraffic is like the method of UsageReview, but gathers no evidence about hosts.
func AcceptsTraffic(ctx context.Context, current *audit.Computation, dependencies *dependency.Index, o Options) bool {
	b := newUsageBaseline(current, dependencies, o.Traffic)
	builder := evidenceBuilder{evidence: groupClients(b)}
	builder.assignCoverage()
	return newUsageReview(newInvocation(ctx, b, o), builder.evidence).AcceptsTraffic()
}

// MarkUnused marks the services that no proxy is known to need, or records why the input cannot show them.
// The audit must cover all proxies, and have a Usage.
func (u *UsageReview) MarkUnused() {
	usage := u.current.Audit.Usage
	covered, uncovered := u.countCovered()
	usage.NotMarked = u.unfitInput(covered)
	if usage.NotMarked != "" {
		return
	}
	usage.PossibleClients = uncovered
	needed := u.neededHosts()
	isUnused := func(s *result.Service, needed needs) bool {
		return s.Total > 0 && !needed.has(s.Host) && u.isDefined(s.Ref)
	}
	withExposed, gateways := u.withExposedHosts(needed)
	exposed := 0
	for i := range u.current.Audit.Services {
		switch s := &u.current.Audit.Services[i]; {
		case isUnused(s, withExposed):
			s.Unused = true
			usage.UnusedServices++
			usage.UnusedBytes += s.Total
		case isUnused(s, needed):
			exposed++
		}
	}
	if exposed > 0 {
		usage.NotMarked = "other networks can call " + textui.Count(exposed, "service", "services") +
			" with no known client through the east-west gateway " + examples(gateways)
	}
	countUnusedResources(u.current.Audit)
}

// newUsageBaseline has only the parts that the evidence needs, and builds no proxy's configuration in advance.
func newUsageBaseline(current *audit.Computation, dependencies *dependency.Index, seen *traffic.Seen) *baseline {
	m := dependencies.Mesh()
	b := indexMesh(current, m.Clusters[0], dependencies, seen)
	b.onlyClients = true
	b.bypassingScrapers = b.findBypassingScrapers()
	b.network = dataplane.New(m)
	b.network.IgnoreStartup()
	b.base = b.newModel(m)
	return b
}

// countCovered counts the proxies and ambient pods with and without enough data to show that they do not use a host.
// A workload without running pods, such as a CronJob, counts as one pod if it lacks the data.
func (b *baseline) countCovered() (covered, uncovered int) {
	count := func(pod *snapshot.Pod, e traffic.Evidence) {
		isCovered := e.Status == traffic.Listed || e.Period >= minimumWindow && hasWeek(e)
		switch {
		case !pod.Idle && isCovered:
			covered++
		case !isCovered && (!pod.Idle || mightRunAgain(pod)):
			uncovered++
		}
	}
	coverage := b.dependencies.Coverage()
	for _, view := range b.views {
		for _, proxy := range view.Proxies {
			if proxy.Kind != mesh.WaypointProxy {
				count(proxy.Pod, coverage.Of(proxy))
			}
		}
	}
	for i := range b.snap.Pods {
		if pod := &b.snap.Pods[i]; mesh.IsAmbient(pod) {
			count(pod, coverage.OfKind(mesh.Plain(b.views[0], pod), traffic.Kind{}))
		}
	}
	return covered, uncovered
}

// mightRunAgain is false for the idle pod of a finished Job, and for an assumed sidecar.
func mightRunAgain(pod *snapshot.Pod) bool {
	return unseen.For(pod) == "" && inventory.WorkloadOf(pod).Kind != "Job"
}

// unfitInput returns the reason why the mesh or the traffic data cannot show that a service is unused, or "".
func (u *UsageReview) unfitInput(covered int) string {
	a := u.current.Audit
	isUnread := func(gap result.Gap) bool { return gap.Kind == result.Unread }
	switch {
	case u.snap.Partial != "", slices.ContainsFunc(a.Gaps, isUnread), result.LeftOut(a.Diagnostics):
		return "a part of the mesh was not read"
	case covered == 0 && u.traffic.Expired():
		return "the traffic data is too old"
	case u.mismatch != nil:
		return u.mismatch.Problem // the remedies are flags of suggest
	case covered == 0:
		return "no proxy has 7 days of traffic data"
	case !u.knowsClients():
		return u.whyClientsAreUnknown()
	}
	return ""
}

// whyClientsAreUnknown explains why knowsClients is false.
func (a *advisor) whyClientsAreUnknown() string {
	switch {
	case len(a.snap.Remotes) > 0:
		return "the mesh has several clusters"
	case a.snap.Overrides.Revision != "":
		return "only one revision was analyzed"
	}
	return strings.TrimSuffix(a.blindSpot(a.allClients()), ".")
}

// isDefined is false for a placeholder, and for a service that istiod derives from another kind of resource.
func (a *advisor) isDefined(ref result.Ref) bool {
	key := inventory.KeyOf(ref)
	if service := snapshot.Find(a.snap.Services, key); service != nil && ref.Kind == "Service" {
		return !service.Placeholder()
	}
	entry := snapshot.Find(a.snap.ServiceEntries, key)
	return entry != nil && ref.Kind == "ServiceEntry" && !entry.Placeholder()
}

// neededHosts extends usersByHost with the services that no Sidecar has to import.
func (a *advisor) neededHosts() needs {
	needed := needs{}
	for host := range a.usersByHost() {
		needed.add(host, "has a client")
	}
	a.addIndirectNeeds(needed)
	return needed
}

// withExposedHosts returns a copy of the needs with the hosts behind east-west gateways, and the names of those gateways.
func (a *advisor) withExposedHosts(needed needs) (all needs, gateways []string) {
	hosts, gateways := a.exposedHosts()
	if len(hosts) == 0 {
		return needed, nil
	}
	all = maps.Clone(needed)
	for _, host := range hosts {
		all.add(host, "exposed to other networks")
	}
	a.addIndirectNeeds(all)
	return all, gateways
}

// addIndirectNeeds adds the services that the needed hosts depend on, and the control plane.
func (a *advisor) addIndirectNeeds(needed needs) {
	for _, view := range a.views {
		// usersByHost follows only the routes and aliases of sidecars, not those of gateways, ambient pods or absent clients.
		graph := &routeGraph{Hosts: a.index(view)}
		for _, host := range a.observedWithoutSidecar() {
			graph.addEntryPoints(needed, host)
		}
		graph.addDependencies(needed)
		graph.addEndpointHosts(needed)
	}
	for _, view := range a.views {
		a.addControlPlane(needed, view)
		a.addWaypoints(needed, view)
	}
}

// addEndpointHosts adds the Services that are the DNS endpoints of a needed ServiceEntry. Envoy resolves them without importing them.
func (g *routeGraph) addEndpointHosts(needed needs) {
	for _, svc := range g.View.Services {
		if svc.Entry == nil || !needed.has(svc.Host) {
			continue
		}
		for _, endpoint := range svc.Entry.Spec.GetEndpoints() {
			for _, host := range g.LookUp(endpoint.GetAddress(), svc.Namespace) {
				needed.add(host, "endpoint of "+refText(svc.Ref))
			}
		}
	}
}

func (a *advisor) observedWithoutSidecar() []string {
	hosts := map[string]bool{}
	for _, o := range a.dependencies.Observations() {
		if len(a.clientsWithProxy(&o)) > 0 {
			continue
		}
		for i := range o.Records {
			hosts[o.Records[i].Host] = true
		}
	}
	return slices.Collect(maps.Keys(hosts))
}

const tagServicePrefix = "istiod-revision-tag-"

// addControlPlane adds the Services of a revision's istiod and its tags, if the revision has a proxy or a ztunnel.
func (a *advisor) addControlPlane(needed needs, view *mesh.View) {
	isServed := func(p result.Proxy) bool { return p.Revision == view.Revision }
	if len(view.Proxies) == 0 && !slices.ContainsFunc(a.current.Audit.Proxies, isServed) {
		return
	}
	// Names identify these Services if they have no selector, or if the input lacks istiod's Deployment.
	names := []string{"istiod-" + view.Revision}
	if view.Revision == mesh.DefaultRevision {
		names = []string{"istiod"}
	}
	for _, tag := range view.Tags {
		names = append(names, tagServicePrefix+tag)
	}
	index := a.index(view)
	for _, svc := range index.ByNamespace[view.Namespace] {
		isTag := strings.HasPrefix(svc.Name, tagServicePrefix) && svc.Selector["istio.io/rev"] == view.Revision
		if view.LeadsToIstiod(svc) || isTag || slices.Contains(names, svc.Name) {
			needed.add(svc.Host, "istiod")
		}
	}
	addresses := map[string]bool{}
	for _, proxy := range view.Proxies {
		addresses[proxy.Config.GetDiscoveryAddress()] = true
	}
	for address := range addresses {
		for _, host := range index.LookUp(address, view.Namespace) {
			needed.add(host, "discovery address")
		}
	}
}

// addWaypoints adds the waypoints of the needed services, and those of all workloads, because any client can call a pod's address.
func (a *advisor) addWaypoints(needed needs, view *mesh.View) {
	if view.Ambient == nil {
		return
	}
	waypoints := map[*mesh.Waypoint]bool{}
	add := func(binding mesh.WaypointBinding) {
		waypoints[binding.Waypoint] = true
		waypoints[binding.Canary] = true
	}
	for _, svc := range view.Services {
		if needed.has(svc.Host) {
			add(view.ServiceWaypoint(svc))
		}
	}
	for i := range a.snap.Pods {
		add(view.WorkloadWaypoint(&a.snap.Pods[i].Meta))
	}
	for i := range a.snap.WorkloadEntries {
		add(view.WorkloadWaypoint(&a.snap.WorkloadEntries[i].Meta))
	}
	delete(waypoints, nil)
	for w := range waypoints {
		needed.add(w.Host, "waypoint")
		for _, svc := range a.index(view).ByNamespace[w.Namespace] {
			if svc.Name == w.Name || svc.Selector[gatewayNameLabel] == w.Name { // the Gateway's status can have only an IP address
				needed.add(svc.Host, "waypoint")
			}
		}
	}
}

const gatewayNameLabel = "gateway.networking.k8s.io/gateway-name"

// countUnusedResources counts the resources whose hosts are all unused, for each row of the costs.
func countUnusedResources(a *result.Audit) {
	if a.Costs == nil {
		return
	}
	used, unused := map[result.Ref]bool{}, map[result.Ref]bool{}
	for i := range a.Services {
		if s := &a.Services[i]; s.Unused {
			unused[s.Ref] = true
		} else if s.Total > 0 {
			used[s.Ref] = true
		}
	}
	for i := range a.Costs.Resources {
		r := &a.Costs.Resources[i]
		if !unused[r.Object] || used[r.Object] {
			continue
		}
		r.Unused = 1
		if r.LargestRow > 0 {
			a.Costs.Largest[r.LargestRow-1].Unused++
		}
	}
}
