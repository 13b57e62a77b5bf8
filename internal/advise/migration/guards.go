package migration

import (
	"slices"
	"strings"

	security "istio.io/api/security/v1beta1"
	"istio.io/api/type/v1beta1"

	"github.com/mesh-audit/mesh-audit/internal/analyze/policycopy"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// A guard is a DENY policy for the connections that would avoid an HTTP check by not passing the waypoint. It is added after the
// servers' clients have moved, because sidecars always connect directly. For the same reason, it exempts the servers' own
// service accounts until the last step.

const guardSuffix = "-require-waypoint"

type guard struct {
	meta      *snapshot.Meta
	selector  map[string]string
	exempt    []string // the waypoint's principal comes first
	workloads []*workload
}

func (g *guard) spec(exempt []string) *security.AuthorizationPolicy {
	return &security.AuthorizationPolicy{
		Selector: &v1beta1.WorkloadSelector{MatchLabels: g.selector}, Action: security.AuthorizationPolicy_DENY,
		Rules: []*security.Rule{sourceRule(&security.Source{NotPrincipals: exempt})},
	}
}

// needsGuard is false if no ALLOW rule admits direct connections anyway.
func (w *workload) needsGuard() bool {
	allowing := filter(w.policies, (*policy).allows)
	hasL4Rule := func(p *policy) bool { return slices.ContainsFunc(p.authorization.GetRules(), p.ztunnelEnforces) }
	acceptsDirectClients := len(allowing) == 0 || slices.ContainsFunc(allowing, hasL4Rule)
	return acceptsDirectClients && slices.ContainsFunc(w.policies, (*policy).failsOpen)
}

// findGuards returns the enforced guards of earlier steps.
func (s *survey) findGuards() (guards []*guard) {
	for i := range s.snap.AuthorizationPolicies {
		row := &s.snap.AuthorizationPolicies[i]
		isGuard := policycopy.IsGenerated(&row.Meta) && strings.Contains(row.Name, guardSuffix) && row.Spec.GetSelector() != nil
		if !isGuard || row.Annotations[snapshot.DryRunAnnotation] != "" || len(row.Spec.GetRules()) != 1 {
			continue
		}
		from := row.Spec.GetRules()[0].GetFrom()
		if len(from) != 1 || len(from[0].GetSource().GetNotPrincipals()) == 0 {
			continue
		}
		g := &guard{meta: &row.Meta, selector: row.Spec.GetSelector().GetMatchLabels(), exempt: from[0].GetSource().GetNotPrincipals()}
		g.workloads = filter(s.inNamespace[row.Namespace], func(w *workload) bool { return isMeshed(w) && w.proxy.Labels.Include(g.selector) })
		guards = append(guards, g)
	}
	return guards
}

func hasGuard(w *workload, guards []*guard) bool {
	return slices.ContainsFunc(guards, func(g *guard) bool { return slices.Contains(g.workloads, w) })
}

func (d *draft) isGuarded(w *workload) bool { return hasGuard(w, d.guards) }

// guardStep precedes the move of some servers.
func (d *draft) guardStep(servers []*workload) Step {
	step := newStep(Prepare, "")
	guarded := filter(servers, func(w *workload) bool { return w.needsGuard() && !d.isGuarded(w) })
	seen := map[*service]bool{}
	for _, w := range guarded {
		// No waypoint can protect pods that are reachable only by address.
		if len(w.services) == 0 && slices.ContainsFunc(w.policies, (*policy).appliesToTCP) {
			waypoint := w.identity()
			waypoint.Account = d.waypointName(w.Namespace)
			d.addGuard(&step, w.Name+"-pods", &guard{selector: w.ownLabels(), exempt: []string{waypoint.Principal()}, workloads: []*workload{w}})
		}
		for _, svc := range filter(w.services, func(svc *service) bool { return d.enforcesAtWaypoint(svc) && !seen[svc] }) {
			seen[svc] = true
			exempt := append([]string{d.waypointIdentity(svc).Principal()}, d.ownPrincipals(w)...)
			d.addGuard(&step, svc.Name, &guard{selector: svc.podLabels(), exempt: exempt, workloads: svc.backends})
		}
	}
	for _, w := range filter(guarded, func(w *workload) bool { return w.group != nil }) {
		isLate := func(client *workload) bool {
			return client.group != w.group && d.moves(client) && d.hasSidecarAt(client, d.stages[w])
		}
		if late := filter(w.group.possible, isLate); len(late) > 0 {
			step.Requires = append(step.Requires, "You can continue with the next steps immediately. "+w.String()+" denies "+
				examples(namesOf(late))+" from this step until they have moved.")
		}
	}
	step.Title = "Deny connections to " + examples(namesOf(filter(guarded, d.isGuarded))) + " that bypass the waypoint. No pod restarts"
	return step
}

// ownPrincipals omits a principal that another sidecar still uses, because that client could then avoid the HTTP check.
func (d *draft) ownPrincipals(server *workload) []string {
	isOtherSidecar := func(w *workload) bool { return w.group != server.group && d.hasSidecarAt(w, d.stages[server]) }
	return filter(principalsOf(server.group.members), func(principal string) bool {
		return !slices.ContainsFunc(d.byPrincipal[principal], isOtherSidecar)
	})
}

func (d *draft) hasSidecarAt(w *workload, at stage) bool {
	return hasSidecar(w) && (!d.moves(w) || d.stages[w].compare(at) >= 0)
}

func (d *draft) addGuard(step *Step, name string, g *guard) {
	g.meta = d.newMeta("AuthorizationPolicy", g.workloads[0].Namespace, name+guardSuffix)
	d.create(step, g.meta, g.spec(g.exempt))
	d.guards = append(d.guards, g)
}

// tightenGuards leaves only the waypoint exempt, once the servers have no sidecars.
func (d *draft) tightenGuards(step *Step) {
	for _, g := range d.guards {
		keepsSidecar := func(w *workload) bool { return !d.endsAmbient(w) }
		if d.moving[g.meta.Namespace] && len(g.exempt) > 1 && !slices.ContainsFunc(g.workloads, keepsSidecar) {
			d.create(step, generatedMeta(g.meta.Key()), g.spec(g.exempt[:1]))
		}
	}
}
