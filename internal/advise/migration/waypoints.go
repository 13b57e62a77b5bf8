package migration

import (
	"cmp"
	"fmt"
	"slices"

	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/policycopy"
	"github.com/mesh-audit/mesh-audit/internal/analyze/sidecaronly"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/model/routespec"
	"github.com/mesh-audit/mesh-audit/internal/resource/authz"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

const (
	useWaypointLabel        = "istio.io/use-waypoint"
	ingressUseWaypointLabel = "istio.io/ingress-use-waypoint"
	waypointForLabel        = "istio.io/waypoint-for"
	waypointController      = "istio.io-mesh-controller"
)

// waypointObstacle completes the sentence "The Service ..." if a waypoint cannot serve it. Otherwise, it returns "".
func waypointObstacle(svc *service) string {
	switch {
	case svc.ExternalName != "":
		return "has the type ExternalName"
	case svc.Headless():
		return "is headless"
	case slices.ContainsFunc(svc.backends, func(w *workload) bool { return w.role == gateway }):
		return "belongs to a gateway"
	case slices.ContainsFunc(svc.backends, func(w *workload) bool { return !samePolicies(w, svc.backends[0]) }):
		return "selects pods with different policies"
	}
	return ""
}

// canMove reports whether a waypoint can take over a rule from a client's sidecar.
func (s *survey) canMove(client *workload, rule *sidecaronly.Rule) bool {
	view := client.proxy.View
	if waypoint := view.ServiceWaypoint(rule.Service).Waypoint; waypoint != nil && !rule.Service.Kubernetes {
		return rule.ReadByWaypoint(view, waypoint.Namespace)
	}
	svc := s.byHost[rule.Service.Host]
	return svc != nil && svc.obstacle == "" && rule.ReadByWaypoint(view, svc.Namespace)
}

func (d *draft) findWaypointNeeds() {
	d.needs = map[*service]Reason{}
	need := func(svc *service, cause result.Ref, format string) {
		if _, isKnown := d.needs[svc]; !isKnown && svc.obstacle == "" {
			d.needs[svc] = Reason{State: NeedsWaypoint, Object: cause, Text: fmt.Sprintf(format, svc)}
		}
	}
	moving := filter(d.workloads, d.moves)
	for _, w := range moving {
		for _, svc := range w.services {
			if p := w.envoyPolicy(svc); p != nil {
				need(svc, p.Ref(), "ztunnel cannot enforce this HTTP policy for Service %s.")
			}
		}
	}
	for _, w := range withDistinctRules(moving) {
		for i := range w.rules {
			rule := &w.rules[i]
			svc := d.byHost[rule.Service.Host]
			if svc != nil && !d.needsWaypoint(svc) && d.canMove(w, rule) && d.carriesTraffic(svc, rule) {
				need(svc, rule.Object, "ztunnel cannot apply these rules to requests for Service %s.")
			}
		}
	}
	for _, svc := range d.services {
		if len(moving) > 0 && balancesRequests(svc) && d.gainsAmbientClients(svc) && d.mayBeCalled(svc, false) {
			need(svc, svc.Ref, "Service %s has several pods and uses gRPC or HTTP/2. ztunnel balances connections, not requests.")
		}
	}
}

// carriesTraffic reports whether a waypoint would apply a rule to any request.
func (d *draft) carriesTraffic(svc *service, rule *sidecaronly.Rule) bool {
	return leavesService(rule) || rule.Routes != nil && len(svc.backends) == 0 || d.mayBeCalled(svc, rule.Routes != nil)
}

// mayBeCalled reports whether a workload that ends in ambient mode might send requests to a Service. The Service's own pods count only
// for routes, because diff reports it if their requests change.
func (d *draft) mayBeCalled(svc *service, byItself bool) bool {
	key := calledKey{svc, byItself}
	isCalled, isKnown := d.called[key]
	if isKnown {
		return isCalled
	}
	mayCall := func(client *workload) bool {
		isPossible := d.endsAmbient(client) && !client.isCovered && (byItself || !slices.Contains(svc.backends, client))
		return isPossible && d.mayReach(client, svc)
	}
	isCalled = slices.ContainsFunc(d.knownClients(svc, anyEvidence), d.endsAmbient) || slices.ContainsFunc(d.workloads, mayCall)
	d.called[key] = isCalled
	return isCalled
}

type calledKey struct {
	service  *service
	byItself bool
}

// mayReach is false if a Service has no pods, or if policies keep a client from all of them.
func (s *survey) mayReach(client *workload, svc *service) bool {
	if len(svc.backends) == 0 {
		return len(svc.Selector) == 0 || !svc.view.Whole
	}
	return slices.ContainsFunc(svc.backends, func(server *workload) bool {
		isAuthorized := func(port policycopy.Port) bool { return server.mayAuthorize(client.identity(), port.Target) }
		return slices.ContainsFunc(svc.tcpPorts(server), isAuthorized) && s.mayConnect(client, server, svc)
	})
}

func (d *draft) gainsAmbientClients(svc *service) bool {
	return slices.ContainsFunc(svc.backends, d.moves) || slices.ContainsFunc(d.knownClients(svc, anyEvidence), d.moves)
}

// withDistinctRules returns one of each set of workloads that share their list of rules.
func withDistinctRules(workloads []*workload) (first []*workload) {
	seen := map[*sidecaronly.Rule]bool{}
	for _, w := range workloads {
		if len(w.rules) > 0 && !seen[&w.rules[0]] {
			seen[&w.rules[0]] = true
			first = append(first, w)
		}
	}
	return first
}

// leavesService reports whether routes can answer from another Service. Traffic data then names only that other Service.
func leavesService(rule *sidecaronly.Rule) bool {
	isOther := func(to *networking.Destination) bool { return to.GetHost() != rule.Service.Host }
	return rule.Routes != nil && slices.ContainsFunc(routespec.Destinations(rule.Routes.Spec), isOther)
}

func balancesRequests(svc *service) bool {
	pods := 0
	for _, w := range filter(svc.backends, isMeshed) {
		pods += w.running
	}
	return pods > 1 && slices.ContainsFunc(svc.Ports, func(p mesh.Port) bool { return p.Protocol.IsHTTP2() })
}

func (d *draft) needsWaypoint(svc *service) bool { return d.needs[svc].State == NeedsWaypoint }

// enforcesAtWaypoint reports whether a Service's waypoint replaces the sidecars that check its HTTP requests.
func (d *draft) enforcesAtWaypoint(svc *service) bool {
	return d.needsWaypoint(svc) && slices.ContainsFunc(svc.backends, func(w *workload) bool { return d.moves(w) && w.envoyPolicy(svc) != nil })
}

func (d *draft) waypointReasons(namespace string) (reasons []Reason) {
	for _, svc := range d.services {
		if svc.Namespace == namespace && d.needsWaypoint(svc) {
			reasons = append(reasons, d.needs[svc])
		}
	}
	return reasons
}

// waypointName returns the name of a namespace's waypoint for Services, or a free name for a new one.
func (s *survey) waypointName(namespace string) string {
	for i := range s.snap.Routing {
		g := &s.snap.Routing[i]
		if g.Namespace == namespace && g.IsWaypoint() && slices.Contains([]string{"", "service", "all"}, g.Labels[waypointForLabel]) {
			return g.Name
		}
	}
	return freeName("waypoint", func(name string) bool {
		exists := func(kind string) bool { return s.snap.Has(snapshot.Key{Kind: kind, Namespace: namespace, Name: name}) }
		hasIdentity := func(w *workload) bool { return w.account() == name }
		return exists(snapshot.GatewayKind) || exists("Service") || exists("Deployment") ||
			slices.ContainsFunc(s.inNamespace[namespace], hasIdentity)
	})
}

// waypointOf returns the Gateway that a Service uses or will use.
func (s *survey) waypointOf(svc *service) snapshot.Key {
	if bound := svc.waypoint(); bound != nil {
		return bound.Key()
	}
	return snapshot.Key{Kind: snapshot.GatewayKind, Namespace: svc.Namespace, Name: s.waypointName(svc.Namespace)}
}

func (s *survey) waypointIdentity(svc *service) authz.Client {
	key := s.waypointOf(svc)
	id := authz.New(svc.view.Config, key.Namespace, key.Name)
	if existing := snapshot.Find(s.snap.Routing, key); existing != nil {
		id.Account = cmp.Or(existing.Annotations["gateway.istio.io/service-account"], id.Account)
	}
	return id
}

// addWaypoint creates a Service's waypoint if necessary.
func (d *draft) addWaypoint(step *Step, svc *service) {
	key := d.waypointOf(svc)
	if d.names[key] {
		return
	}
	if !d.snap.Has(key) {
		meta := d.newMeta(key.Kind, key.Namespace, key.Name)
		meta.Labels[waypointForLabel] = "service"
		if revision := d.revisionOf(svc.Namespace, svc.view); revision != "" {
			meta.Labels[revisionLabel] = revision
		}
		listener := object{"name": "mesh", "port": mesh.HBONEPort, "protocol": "HBONE"}
		d.create(step, meta, object{"gatewayClassName": snapshot.WaypointClass, "listeners": []object{listener}})
	}
	d.names[key] = true
}

// awaitWaypoints ends a step that has changes when the waypoints of some Services can accept their traffic.
func (d *draft) awaitWaypoints(step *Step, services []*service) {
	var waypoints []snapshot.Key
	for _, svc := range services {
		if key := d.waypointOf(svc); !step.isEmpty() && svc.waypoint() == nil && !slices.Contains(waypoints, key) {
			waypoints = append(waypoints, key)
			step.Ready = append(step.Ready, "Gateway "+key.Namespace+"/"+key.Name+" has the condition Programmed, and its pods are ready.")
		}
	}
	for _, key := range filter(waypoints, func(key snapshot.Key) bool { return d.placeOfAddition(targetOf(key)).ManagedBy == "" }) {
		step.run(kubectl("wait", key, "--for=condition=Programmed", "--timeout=5m"))
		step.run(kubectl("rollout status", snapshot.Key{Kind: "Deployment", Namespace: key.Namespace, Name: key.Name}))
	}
}

// bindService sends a Service's traffic through its waypoint. Gateways use the waypoint only if it enforces HTTP policies.
func (d *draft) bindService(step *Step, svc *service) {
	binding := svc.view.ServiceWaypoint(svc.Service)
	wanted := map[string]string{}
	if binding.Waypoint == nil {
		wanted[useWaypointLabel] = d.waypointOf(svc).Name
	}
	if d.enforcesAtWaypoint(svc) && !binding.Ingress {
		wanted[ingressUseWaypointLabel] = "true"
	}
	d.label(step, inventory.KeyOf(svc.Ref), svc.Labels, wanted)
}
