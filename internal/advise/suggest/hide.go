package suggest

import (
	"fmt"
	"slices"
	"sync"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/reach"
)

// hideUnused adds one note that makes some of the costly Services private, and returns those Services.
// Unlike serviceExports, it also hides them from the namespaces without traffic data, because an unknown request still arrives.
func (a *advisor) hideUnused(costly []result.Ref, users map[string]map[string]bool) ([]result.Ref, error) {
	groups := a.unusedGroups(costly, users)
	all := slices.Concat(groups...)
	note, err := a.verifyHiding(all)
	if err != nil {
		return nil, err
	}
	if note == nil && len(groups) > 1 {
		all, err = a.hideableAlone(groups)
		if err != nil {
			return nil, err
		}
		note, err = a.verifyHiding(all)
	}
	if note == nil {
		return nil, err
	}
	a.report.Notes = append(a.report.Notes, *note)
	return all, nil
}

// hideableAlone returns the Services of the groups that pass verification on their own.
func (a *advisor) hideableAlone(groups [][]result.Ref) (refs []result.Ref, err error) {
	for _, group := range groups {
		note, err := a.verifyHiding(group)
		if err != nil {
			return nil, err
		}
		if note != nil {
			refs = append(refs, group...)
		}
	}
	return refs, nil
}

// unusedGroups returns the Services that pass every test that needs no prediction, each with its listener rivals.
func (a *advisor) unusedGroups(costly []result.Ref, users map[string]map[string]bool) (groups [][]result.Ref) {
	if !a.canShowUnused() {
		return nil
	}
	a.addVirtualMachines(a.network)
	hasClient := a.clientTest(users)
	var examined []result.Ref
	for _, ref := range costly {
		if slices.Contains(examined, ref) {
			continue
		}
		group := a.withListenerRivals(ref)
		examined = append(examined, group...)
		if !slices.ContainsFunc(group, func(member result.Ref) bool { return !a.mayHide(member, hasClient) }) {
			groups = append(groups, group)
		}
	}
	return groups
}

// canShowUnused requires a complete input, and traffic data that is long and recent enough.
func (a *advisor) canShowUnused() bool {
	if a.isIncomplete() || a.traffic == nil || a.traffic.Expired() {
		return false
	}
	return slices.ContainsFunc(a.sidecarClients(), (*client).hasPeriod)
}

// clientTest returns a test for a known client in another namespace. A broad policy or a scraper makes a Sidecar keep a host,
// but might not show any use. The evidence of scope's marks then decides.
func (a *advisor) clientTest(users map[string]map[string]bool) func(host string, ref result.Ref) bool {
	clients := sync.OnceValue(func() map[string]map[string]bool {
		review := ReviewUsage(a.ctx, a.current, a.dependencies, a.Options)
		if review.mismatch != nil {
			return users
		}
		return review.usersByHost()
	})
	mayShowNoUse := func(r dependency.Record) bool { return r.Kind == dependency.Scrape || a.isBroadPermission(&r) }
	return func(host string, ref result.Ref) bool {
		hasClientIn := func(byHost map[string]map[string]bool) bool {
			return len(otherNamespaces(sortedKeys(byHost[host]), ref)) > 0
		}
		return hasClientIn(users) && (!slices.ContainsFunc(a.dependencies.Clients(host), mayShowNoUse) || hasClientIn(clients()))
	}
}

func (a *advisor) mayHide(ref result.Ref, hasClient func(host string, ref result.Ref) bool) bool {
	service := snapshot.Find(a.snap.Services, inventory.KeyOf(ref))
	if _, canRestrict := a.clientNamespaces(ref, nil); !canRestrict || service == nil {
		return false
	}
	if service.Ownership != nil && len(service.Ownership.Owners) > 0 { // an operator such as Strimzi removes the annotations of other tools
		return false
	}
	host := a.servicesOf(ref)[0].Host
	if a.hasExportedRoute(host, ref.Namespace) {
		return false
	}
	sidecars := a.sidecarsThatLose(ref)
	mayBlock := func(proxy *mesh.Proxy) bool { return mayBlockUnknownHosts(a.base.scopeOf(proxy)) }
	// One sidecar is enough to rule out a server in the mesh.
	first := sidecars[:min(1, len(sidecars))]
	if slices.ContainsFunc(a.requestsTo(host, first), a.dependsOnMesh) {
		return false
	}
	if risk := a.riskForLaterPods(ref); risk != "" {
		a.skipHiding(ref, risk)
		return false
	}
	return !slices.ContainsFunc(sidecars, mayBlock) && !hasClient(host, ref)
}

func (a *advisor) skipHiding(ref result.Ref, reason string) { a.skip("Hide "+refText(ref), reason) }

// sidecarsThatLose returns a proxy for each workload in another namespace that receives a Service.
func (a *advisor) sidecarsThatLose(ref result.Ref) (sidecars []*mesh.Proxy) {
	host := a.servicesOf(ref)[0].Host
	for _, c := range a.sidecarClients() {
		if c.namespace == ref.Namespace || c.isProxyless() {
			continue
		}
		for _, proxy := range c.samples {
			if a.base.scopeOf(proxy).Service(host) != nil {
				sidecars = append(sidecars, proxy)
			}
		}
	}
	return sidecars
}

// requestsTo returns a request from each sidecar to each port of a host. The requests have no outcomes yet.
func (a *advisor) requestsTo(host string, sidecars []*mesh.Proxy) (requests []dependency.Request) {
	destinations := map[*mesh.View][]*reach.Destination{}
	for _, proxy := range sidecars {
		if destinations[proxy.View] == nil {
			destinations[proxy.View] = reach.DestinationsOf(proxy.View, host)
		}
		for _, d := range destinations[proxy.View] {
			request := d.Request
			request.Source = a.network.PodOf(proxy).Source()
			requests = append(requests, dependency.Request{Difference: &reach.Difference{Destination: d, Request: request}, Host: host})
		}
	}
	return requests
}

// dependsOnMesh reports whether a request now gets more from its sidecar than passthrough would give it.
func (a *advisor) dependsOnMesh(r dependency.Request) bool {
	paths, err := a.network.Trace(r.Request)
	if err != nil {
		return true
	}
	r.Before = reach.Summarize(paths)
	return !passesThroughOnly(paths) && !r.IsDirect()
}

// passesThroughOnly reports whether no proxy routes a request to a service. That includes a request that bypasses its sidecar.
func passesThroughOnly(paths []dataplane.Path) bool {
	return !slices.ContainsFunc(paths, func(p dataplane.Path) bool { return p.Backend().Host != "" })
}

// verifyHiding returns the note that hides some Services, or nil if that is unsafe or saves little.
func (a *advisor) verifyHiding(refs []result.Ref) (*Note, error) {
	if len(refs) == 0 {
		return nil, nil
	}
	c := a.hideNote(refs)
	changed, err := a.measureNote(&c)
	if err != nil || !a.isWorthwhile(c.Saving) {
		return nil, err
	}
	after := a.verifier.networkAfter(changed)
	a.addVirtualMachines(after)
	var hosts []string
	for _, ref := range refs {
		if !a.staysReachable(ref, after) {
			return nil, nil
		}
		hosts = append(hosts, a.servicesOf(ref)[0].Host)
	}
	reason, err := a.checkNote(&c.Note, changed, hosts...)
	if err != nil || reason != "" {
		return nil, err
	}
	a.hidden = changed
	return &c.Note, nil
}

// staysReachable traces the requests to a hidden Service, once for all sidecars that handle them alike.
func (a *advisor) staysReachable(ref result.Ref, after *dataplane.Network) bool {
	type variant struct {
		destination   *reach.Destination
		before, after uint64 // the digests of the fingerprints
	}
	isTraced := map[variant]bool{}
	for _, r := range a.requestsTo(a.servicesOf(ref)[0].Host, a.sidecarsThatLose(ref)) {
		was, errBefore := a.network.Fingerprint(r.Request)
		is, errAfter := after.Fingerprint(r.Request)
		if errBefore != nil || errAfter != nil {
			return false
		}
		key := variant{r.Destination, was.Digest, is.Digest}
		if !isTraced[key] && !a.stillArrives(r, after) {
			a.skipHiding(ref, lostRequestText(r))
			return false
		}
		isTraced[key] = true
	}
	return true
}

// stillArrives reports whether a request keeps its outcome, or is direct now and passes through without its Service.
func (a *advisor) stillArrives(r dependency.Request, after *dataplane.Network) bool {
	was, errBefore := a.network.Trace(r.Request)
	is, errAfter := after.Trace(r.Request)
	if errBefore != nil || errAfter != nil {
		return false
	}
	r.Before = reach.Summarize(was)
	r.After = reach.Summarize(is)
	if r.Before.Equal(&r.After) {
		return true
	}
	failsMore := reach.CompareShares(r.After.Failed(), r.Before.Failed()) > 0
	isLessCertain := reach.CompareShares(r.After.Shares[dataplane.Unknown], r.Before.Shares[dataplane.Unknown]) > 0
	isWorse := failsMore || isLessCertain
	return !isWorse && r.IsDirect() && passesThroughOnly(is)
}

// lostRequestText describes a request that stillArrives has rejected.
func lostRequestText(r dependency.Request) string {
	effect := "would not all arrive unchanged as passthrough traffic"
	if r.After.Worst != nil && r.After.Worst.WithoutStall != nil {
		effect = "would hang if the server speaks first, because an HTTP or TLS host has the same port"
	}
	return fmt.Sprintf("Connections from namespace %s to port %d %s.", r.Request.Source.Namespace, r.Request.Port, effect)
}
