package migration

import (
	"cmp"
	"slices"
	"strconv"

	security "istio.io/api/security/v1beta1"

	"github.com/mesh-audit/mesh-audit/internal/analyze/policycopy"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// retire removes the rules of an original policy that decide nothing after the migration: those that ztunnel cannot enforce, and
// those whose clients all use the waypoint. An edit of such a rule would have no effect.
func (d *draft) retire(step *Step, p *policy) {
	if !d.isReplaced(p) {
		return
	}
	var remaining []*security.Rule
	if p.allows() || p.denies() {
		remaining = filter(d.rulesOf(p), p.ztunnelEnforces)
	}
	lacksWaypoint := func(w *workload) bool {
		return !slices.ContainsFunc(w.services, func(svc *service) bool { return d.hasCopy(p, svc) })
	}
	deniesByDefault := p.allows() && (len(p.selector) == 0 || slices.ContainsFunc(p.workloads, lacksWaypoint))
	isDead := len(p.selector) > 0 && !d.keepsOriginals[p.Namespace] && !slices.ContainsFunc(p.workloads, lacksWaypoint) &&
		!slices.ContainsFunc(p.workloads, func(w *workload) bool { return d.hasDirectClients(w, p, remaining) })
	switch {
	case isDead && (len(remaining) > 0 || !p.needsEnvoy):
		d.deleteOriginal(step, p)
		d.deadOriginals = append(d.deadOriginals, p)
	case !p.needsEnvoy:
	case len(remaining) > 0 || deniesByDefault:
		d.patch(step, p.Key(), rulesPatch(remaining), rulesPatch(d.rulesOf(p)))
		d.reduced = append(d.reduced, p)
	default:
		d.deleteOriginal(step, p)
	}
}

// deleteOriginal first labels the copies, so that diff does not mistake the deletion for the revocation of a client.
func (d *draft) deleteOriginal(step *Step, p *policy) {
	for _, svc := range d.services {
		if svc.Namespace != p.Namespace || !p.Admits() {
			continue
		}
		if copied := d.copyOf(p, svc); copied != nil {
			d.label(step, copied.Key(), copied.Labels, map[string]string{policycopy.ReplacesOriginalLabel: "true"})
		}
	}
	d.delete(step, p.Key())
	d.deleted = append(d.deleted, p)
}

// isReplaced reports whether this or an earlier run moves all workloads of a policy, and whether waypoints take over its HTTP rules.
func (d *draft) isReplaced(p *policy) bool {
	isEnforced := p.needsEnvoy || p.allows() || p.denies()
	if p.meshWide || !d.moving[p.Namespace] || !isEnforced {
		return false
	}
	isMigrated := false
	for _, w := range p.workloads {
		copied := filter(w.services, func(svc *service) bool { return d.hasCopy(p, svc) })
		lacksCopy := slices.ContainsFunc(w.services, func(svc *service) bool { return svc.servesHTTP() && !slices.Contains(copied, svc) })
		isReachable := len(w.services) > 0 || p.appliesToTCP()
		isUnprotected := p.needsEnvoy && lacksCopy || p.failsOpen() && isReachable && w.needsGuard() && !d.isGuarded(w)
		if !d.endsAmbient(w) || w.role == ambient && isUnprotected {
			return false
		}
		isMigrated = isMigrated || d.moves(w) || len(copied) > 0 || w.hasAmbientLabels()
	}
	return isMigrated
}

// hasCopy reports whether a Service's waypoint enforces a policy after the steps so far.
func (d *draft) hasCopy(p *policy, svc *service) bool {
	isBound := svc.waypoint() != nil || d.needsWaypoint(svc)
	return isBound && d.copyOf(p, svc) != nil
}

// copyOf returns the existing or planned copy of a policy for a Service, or nil.
func (d *draft) copyOf(p *policy, svc *service) *snapshot.Meta {
	if existing := policycopy.CopyOf(p.Meta, svc.Service, d.generated); existing != nil {
		return existing.Meta
	}
	return d.copied[copyKey{p, svc}]
}

// hasDirectClients reports whether some rules of a policy might decide a connection to a workload that does not pass its waypoints.
func (d *draft) hasDirectClients(w *workload, p *policy, rules []*security.Rule) bool {
	switch {
	case d.isGuarded(w):
		return false
	case !p.allows(), w.pod.Checks != nil && w.pod.Checks.Scrape != nil:
		return true
	case slices.ContainsFunc(w.services, func(svc *service) bool { return !d.hasCopy(p, svc) }):
		return true
	case slices.ContainsFunc(w.pod.Ports, w.hasNoService):
		return true
	}
	for _, rule := range rules {
		if len(rule.GetFrom()) == 0 {
			return true
		}
		for _, from := range rule.GetFrom() {
			principals := from.GetSource().GetPrincipals()
			if len(principals) == 0 || slices.ContainsFunc(principals, func(name string) bool { return !d.usesOnlyWaypoints(name, w) }) {
				return true
			}
		}
	}
	return false
}

// hasNoService reports a TCP port of the application that no Service targets.
func (w *workload) hasNoService(port snapshot.ContainerPort) bool {
	isTarget := func(svc *service) bool {
		return len(policycopy.ServicePorts([]string{strconv.Itoa(port.Port)}, svc.tcpPorts(w))) > 0
	}
	isApplicationTCP := port.Container != snapshot.ProxyContainerName && cmp.Or(port.Protocol, "TCP") == "TCP"
	return isApplicationTCP && !slices.ContainsFunc(w.services, isTarget)
}

// usesOnlyWaypoints reports whether the workloads with a principal are known and end in ambient mode.
// The server's own principal does not qualify, because replicas connect to each other by address.
func (d *draft) usesOnlyWaypoints(principal string, server *workload) bool {
	clients := d.byPrincipal[principal]
	return len(clients) > 0 && !slices.ContainsFunc(clients, func(w *workload) bool { return w == server || !d.endsAmbient(w) })
}

func rulesPatch(rules []*security.Rule) object { return object{"spec": object{"rules": rules}} }
