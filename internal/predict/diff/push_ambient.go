package diff

import (
	"slices"
	"strings"

	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/wds"
	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
)

// ambientUpdate is what istiod's ambient index adds to a push (PUSH-11; Istio pilot/pkg/serviceregistry/ambient, PushXdsAddress).
type ambientUpdate struct {
	hasAddresses bool            // a workload or service changes
	waypoints    map[object]bool // the Gateways that those are bound to, before or after the change
	policies     []*event        // one for each namespace in which a policy for ztunnel changes
	endpoints    []*event        // see ingressEvents
}

func (u *ambientUpdate) add(f *found, named []object) {
	if f.Type == "wads" {
		policy := &event{kind: "AuthorizationPolicy", object: named[0]}
		if !slices.ContainsFunc(u.policies, func(e *event) bool { return e.object.namespace == policy.object.namespace }) {
			u.policies = append(u.policies, policy)
		}
		return
	}
	u.hasAddresses = true
	for _, o := range named[1:] {
		if o.kind == gatewayKind && o != named[0] {
			if u.waypoints == nil {
				u.waypoints = map[object]bool{}
			}
			u.waypoints[o] = true
		}
	}
}

// ambientUpdates returns the update for each input, and for all of them together. It also completes the ambientChanges, so call it once.
func (c *comparer) ambientUpdates() (byInput map[string]ambientUpdate, all ambientUpdate) {
	byInput = map[string]ambientUpdate{}
	seen := map[*ambientChanges]bool{}
	changedServices := map[string][]string{}
	for i := range c.pairs {
		changes := c.ambientChangesOf(&c.pairs[i])
		if seen[changes] {
			continue
		}
		seen[changes] = true
		for _, f := range changes.found {
			isService := f.Type == "wds" && strings.Count(f.Resource, "/") == 1
			if isService && f.head != nil {
				changedServices[f.Resource] = f.Inputs
			}
			named := c.reasonEvidence(nil, f) // the first object defines the resource
			if len(named) == 0 {
				continue
			}
			if f.Type == "wads" {
				named[0].namespace = namespaceOfPolicy(f.Resource)
			}
			all.add(f, named)
			var endpoints []*event
			if isSaved(f.base) || isSaved(f.head) {
				c.markUnknownBindings(f, isService, named[0])
			} else {
				endpoints = c.ingressEvents(f, changes)
			}
			for _, input := range f.Inputs {
				update := byInput[input]
				update.add(f, named)
				update.endpoints = append(update.endpoints, endpoints...)
				byInput[input] = update
			}
		}
	}
	for changes := range seen {
		changes.addWorkloadsOf(changedServices)
	}
	return byInput, all
}

// isSaved reports a resource without its message, as in a saved report.
func isSaved(r *result.Resource) bool { return r != nil && r.Message == nil }

// markUnknownBindings marks the causes of a changed service or waypoint pod, for which istiod also pushes related resources.
func (c *comparer) markUnknownBindings(f *found, isService bool, source object) {
	isWaypoint := func(p result.Proxy) bool {
		return p.Kind == result.Waypoint && p.Namespace == source.namespace && p.Name == source.name
	}
	if isService || slices.ContainsFunc(c.base.Proxies, isWaypoint) || slices.ContainsFunc(c.head.Proxies, isWaypoint) {
		c.markUnknownPush(lacksBindings, f.Inputs...)
	}
}

// addWorkloadsOf adds the unchanged workloads that istiod resends with a service (Istio pilot/pkg/serviceregistry/ambient, index.Lookup).
// services has the inputs that change each service, by "namespace/host". A saved report does not link workloads to services.
func (a *ambientChanges) addWorkloadsOf(services map[string][]string) {
	if len(services) == 0 {
		return
	}
	isChanged := map[*result.Resource]bool{}
	for _, f := range a.found {
		isChanged[f.head] = true
	}
	for _, r := range a.addresses {
		workload, isWorkload := r.Message.(*wds.Workload)
		if !isWorkload || isChanged[r] {
			continue
		}
		var causes []string
		isResent := false
		for _, served := range workload.Services {
			inputs, found := services[served.Service.Namespace+"/"+served.Service.Hostname]
			causes = append(causes, inputs...)
			isResent = isResent || found
		}
		if isResent {
			a.add(deliveries{"wds": {true, r.Bytes}}, distinct(causes))
		}
	}
}

// namespaceOfPolicy reads the name of a WADS resource.
func namespaceOfPolicy(resource string) string {
	namespace, _, _ := strings.Cut(resource, "/")
	return namespace
}

// withAddresses adds the effect of changed workloads and services to what a waypoint receives.
// They rebuild their own waypoint. For the others, istiod cannot tell which endpoints the push affects.
func (c *comparer) withAddresses(p *pair, s sent, update ambientUpdate) sent {
	if p.head.Kind != result.Waypoint || !update.hasAddresses {
		return s
	}
	if !c.rulesOf(p).ScopedAddresses || update.waypoints[c.gatewayOf(p)] {
		return s.union(sent{lds: true, rds: true, cds: allOfType, eds: allOfType})
	}
	s.eds.all = s.eds.any
	return s
}

// gatewayOf returns the Gateway of a waypoint. Without its pod, that is assumed to have the name of the workload.
func (c *comparer) gatewayOf(p *pair) object {
	o := object{"Pod", p.head.Namespace, p.names[0], c.head.Mesh.RemoteName(p.head.Cluster)}
	_, name, _ := strings.Cut(p.head.Workload, "/")
	if pod := c.head.pod(o); pod != nil {
		name = pod.Labels[gatewayv1.GatewayNameLabelKey]
	}
	return object{gatewayKind, o.namespace, name, o.cluster}
}

// ambientPush is a push with what it means for ambient mode.
type ambientPush struct {
	sent
	update  ambientUpdate
	changed deliveries // the WDS and WADS resources that differ for the proxy
	// resentPolicies are the AuthorizationPolicies that were edited, but are the same for ztunnel.
	resentPolicies []object
	forced         bool
}

// deliverWithAmbient adds the changed workloads and policies to a delivery. A full push resends all policies, but no workloads.
func (c *comparer) deliverWithAmbient(p *pair, push ambientPush) deliveries {
	out := c.deliver(p, c.withAddresses(p, push.sent, push.update))
	isAmbientProxy := p.head.Kind == result.Waypoint || p.head.Kind == result.Ztunnel
	if !isAmbientProxy && push.isEmpty() && c.rulesOf(p).WorkloadsOnlyWithConfig {
		return out
	}
	out.with(push.changed)
	if push.update.hasAddresses && p.head.Counts.WDS > 0 { // for a service, Envoy receives an empty response
		out.with(deliveries{"wds": {sent: true}})
	}
	if p.head.Kind != result.Ztunnel {
		return out
	}
	for _, policy := range push.resentPolicies {
		resent := delivery{sent: true} // reported as removed if ztunnel does not enforce it
		if r := xdslist.Find(c.headScope(p).Resources.WADS, policy.namespace+"/"+policy.name); r != nil {
			resent.bytes = r.Bytes
		}
		out.with(deliveries{"wads": resent})
	}
	if push.forced && p.head.Counts.WADS > 0 {
		out["wads"] = delivery{true, p.head.Bytes.WADS}
	}
	return out
}

// resentPolicies returns the policy of an event if istiod sends it to a ztunnel although it is unchanged there.
func (c *comparer) resentPolicies(p *pair, e *event, changed deliveries) []object {
	isPolicyForZtunnel := p.head.Kind == result.Ztunnel && e.kind == "AuthorizationPolicy"
	if isPolicyForZtunnel && !changed["wads"].sent && c.reachesProxies(p, e) && c.rulesOf(p).reads(e) {
		return []object{e.object}
	}
	return nil
}
