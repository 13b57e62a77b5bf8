package migration

import (
	"cmp"
	"fmt"
	"slices"

	"gonum.org/v1/gonum/graph/simple"
	"gonum.org/v1/gonum/graph/topo"
	security "istio.io/api/security/v1beta1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
	"github.com/mesh-audit/mesh-audit/internal/analyze/policycopy"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// Sidecars bypass waypoints (https://github.com/istio/istio/issues/51445). A server with HTTP policies therefore keeps its
// sidecar until its clients have lost theirs. So does a server that needs its clients' identities behind a headless Service,
// to which sidecars connect without HBONE.

// serverGroup is a set of such servers that share Services, and so must move together.
type serverGroup struct {
	index   int // in survey.groups
	members []*workload
	cause   result.Ref // an HTTP policy or a headless Service
	// known are the clients with a sidecar that are known to call the group, and that it will deny once it has moved.
	known []*workload
	// possible also includes the clients for which there is less evidence. Without traffic data, a permission is enough.
	possible []*workload
}

func (g *serverGroup) namespace() string { return g.members[0].Namespace }

// stage is when a workload moves. Each stage is a step. Servers that might call each other share a wave,
// within which the turns follow their known requests.
type stage struct{ wave, turn int }

func (s stage) compare(other stage) int { return cmp.Or(s.wave-other.wave, s.turn-other.turn) }

func (s *survey) findServerGroups() {
	sidecars := filter(s.workloads, hasSidecar)
	for _, w := range sidecars {
		g := &serverGroup{index: len(s.groups)}
		g.add(w)
		if len(g.members) == 0 {
			continue
		}
		s.groups = append(s.groups, g)
		for _, member := range g.members {
			for _, svc := range filter(member.services, member.movesAfterClients) {
				s.addClients(member, svc, sidecars)
			}
		}
	}
}

func (w *workload) movesAfterClients(svc *service) bool {
	return w.envoyPolicy(svc) != nil || w.deniesPlaintextAtHeadless(svc)
}

func (w *workload) deniesPlaintextAtHeadless(svc *service) bool {
	isStrict := func(p policycopy.Port) bool {
		return w.proxy.View.MTLSMode(w.Namespace, w.proxy.Labels, p.Target) == mesh.MTLSStrict
	}
	testsClient := func(p *policy) bool {
		return slices.ContainsFunc(p.authorization.GetRules(), func(r *security.Rule) bool { return len(r.GetFrom())+len(r.GetWhen()) > 0 })
	}
	return svc.Headless() && (slices.ContainsFunc(w.policies, testsClient) || slices.ContainsFunc(svc.tcpPorts(w), isStrict))
}

func (g *serverGroup) add(w *workload) {
	protected := filter(w.services, w.movesAfterClients)
	if w.group != nil || w.role != sidecar || len(protected) == 0 {
		return
	}
	w.group = g
	g.members = append(g.members, w)
	if p := w.envoyPolicy(protected[0]); p != nil {
		g.cause = cmp.Or(g.cause, p.Ref())
	}
	g.cause = cmp.Or(g.cause, protected[0].Ref)
	for _, svc := range protected {
		for _, other := range svc.backends {
			g.add(other)
		}
	}
}

func (s *survey) addClients(server *workload, svc *service, sidecars []*workload) {
	g := server.group
	isAffected := func(client *workload) bool {
		return client.role == sidecar && server.willDeny(client.identity(), svc, anyPort) && s.mayConnect(client, server, svc)
	}
	// Many applications have their own URL in their configuration, and many policies allow more clients than there are.
	isStrong := func(r dependency.Record, client *workload) bool {
		return r.Kind == dependency.Observed || client.group != g && (r.Kind != dependency.Policy || !client.isCovered)
	}
	isDenied := func(r dependency.Record, client *workload) bool {
		return isStrong(r, client) && server.willDeny(client.identity(), svc, r.Port)
	}
	g.known = append(g.known, filter(s.knownClients(svc, isDenied), isAffected)...)
	candidates := append(filter(sidecars, isUncovered), s.knownClients(svc, anyEvidence)...)
	g.possible = append(g.possible, filter(candidates, isAffected)...)
}

func anyEvidence(dependency.Record, *workload) bool { return true }

func (s *survey) knownClients(svc *service, accepts func(dependency.Record, *workload) bool) (clients []*workload) {
	for _, r := range s.Dependencies.Clients(svc.Host) {
		source := snapshot.Find(s.snap.AuthorizationPolicies, inventory.KeyOf(r.Source))
		if source != nil && policycopy.IsGenerated(&source.Meta) {
			continue
		}
		if w := s.byClient[r.Client]; w != nil && !r.Weak && accepts(r, w) {
			clients = append(clients, w)
		}
	}
	return clients
}

// components returns the sets of groups that call each other, each after the sets of its clients.
func (s *survey) components(clientsOf func(*serverGroup) []*workload) (sets [][]*serverGroup) {
	graph := simple.NewDirectedGraph()
	for _, g := range s.groups {
		graph.AddNode(simple.Node(g.index))
	}
	for _, g := range s.groups {
		for _, client := range clientsOf(g) {
			if client.group != nil && client.group != g {
				graph.SetEdge(simple.Edge{F: simple.Node(g.index), T: simple.Node(client.group.index)})
			}
		}
	}
	for _, nodes := range topo.TarjanSCC(graph) { // Tarjan's algorithm finishes a component after all that it points to
		var set []*serverGroup
		for _, node := range nodes {
			set = append(set, s.groups[node.ID()])
		}
		sets = append(sets, set)
	}
	return sets
}

// depths returns, for each group, the length of the longest chain of clients that must move before it.
func (s *survey) depths(clientsOf func(*serverGroup) []*workload) map[*serverGroup]int {
	depths := map[*serverGroup]int{nil: 0} // the clients without HTTP policies
	for _, set := range s.components(clientsOf) {
		depth := 0
		for _, g := range set {
			for _, client := range clientsOf(g) {
				if before, isEarlier := depths[client.group]; isEarlier {
					depth = max(depth, before+1)
				}
			}
		}
		for _, g := range set {
			depths[g] = depth
		}
	}
	return depths
}

func (d *draft) assignStages() {
	waves := d.depths(func(g *serverGroup) []*workload { return filter(g.possible, d.moves) })
	turns := d.depths(func(g *serverGroup) []*workload {
		return filter(g.known, func(client *workload) bool { return d.moves(client) && waves[client.group] == waves[g] })
	})
	d.stages = map[*workload]stage{}
	for _, w := range filter(d.workloads, d.moves) {
		d.stages[w] = stage{waves[w.group], turns[w.group]}
	}
}

// findCycles reports the servers that cannot all move after their known clients.
func (s *survey) findCycles() {
	cycles := map[*serverGroup]string{}
	for _, set := range s.components(func(g *serverGroup) []*workload { return g.known }) {
		var names []string
		for _, g := range set {
			names = append(names, g.members[0].String())
		}
		text := examples(names) + " call each other, but each must move after its clients."
		if len(set) == 1 {
			text = names[0] + " calls itself, but must move after its clients."
		}
		for _, g := range set {
			if len(set) > 1 || slices.ContainsFunc(g.known, func(w *workload) bool { return w.group == g }) {
				cycles[g] = text
			}
		}
	}
	for _, g := range s.groups {
		if cycles[g] != "" {
			s.addObstacle(g.namespace(), NeedsDecision, g.cause, cycles[g]+" These requests are denied until the pods have restarted.",
				"Accept the short denial, or "+g.workaround())
		}
	}
}

func (g *serverGroup) sidecarLimit() string {
	if g.cause.Kind == "Service" {
		return "send plaintext to the ambient pods of a headless Service"
	}
	return "bypass its waypoint"
}

func (g *serverGroup) workaround() string {
	if g.cause.Kind == "Service" {
		return "make the clients use a Service that has a cluster IP."
	}
	if slices.ContainsFunc(g.members[0].policies, (*policy).failsOpen) {
		return "remove the HTTP checks that apply to all clients."
	}
	return "allow the clients in a rule without HTTP conditions."
}

// holdBackServers removes the namespaces whose known clients keep their sidecars.
func (s *survey) holdBackServers(moving map[string]bool, obstacles map[string][]Reason) {
	for before := -1; before != len(moving); {
		before = len(moving)
		for _, g := range s.groups {
			staying := filter(g.known, func(w *workload) bool { return !moving[w.Namespace] })
			if !moving[g.namespace()] || len(staying) == 0 {
				continue
			}
			obstacles[g.namespace()] = append(obstacles[g.namespace()], Reason{
				State: NeedsDecision, Object: g.cause, Remedy: "Move the clients first, or " + g.workaround(),
				Text: fmt.Sprintf("%s would deny the clients that keep their sidecars (%s), because sidecars %s.",
					g.members[0], examples(namesOf(staying)), g.sidecarLimit()),
				WaitsFor: namespacesOf(staying),
			})
			if !s.Force {
				delete(moving, g.namespace())
			}
		}
	}
}

func namesOf[T fmt.Stringer](list []T) (names []string) {
	for _, item := range list {
		names = append(names, item.String())
	}
	return names
}

func namespacesOf(workloads []*workload) (names []string) {
	for _, w := range workloads {
		names = append(names, w.Namespace)
	}
	return distinct(names)
}

// halfwaySteps returns the parts of a step that can finish first and then deny clients of the same step. Two different numbers differ in
// some bit, so each pair of servers appears in both orders.
func halfwaySteps(step *Step) (parts []Step) {
	var groups []*serverGroup
	for _, w := range step.moved {
		isLateClient := func(client *workload) bool { return client.group != w.group && slices.Contains(step.moved, client) }
		if w.group != nil && !slices.Contains(groups, w.group) && slices.ContainsFunc(w.group.possible, isLateClient) {
			groups = append(groups, w.group)
		}
	}
	for bit := 1; bit < len(groups); bit <<= 1 {
		for _, value := range []int{0, bit} {
			moved := filter(step.moved, func(w *workload) bool { return slices.Index(groups, w.group)&bit == value })
			parts = append(parts, Step{moved: moved})
		}
	}
	return parts
}

func (s *survey) namespacesBefore(name string) []string {
	others := map[string]bool{}
	for _, g := range filter(s.groups, func(g *serverGroup) bool { return g.namespace() == name }) {
		for _, client := range g.possible {
			others[client.Namespace] = true
		}
	}
	delete(others, name)
	return sortedKeys(others)
}
