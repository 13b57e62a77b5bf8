package change

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/idle"
	"github.com/mesh-audit/mesh-audit/internal/model/injection"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/reach"
)

// repairsZtunnel reports whether a request needed a ztunnel that istiod rejected, and now accepts. No client can lose that request.
func (c *classifier) repairsZtunnel(before *reach.Summary) bool {
	isAlwaysUnknown := reach.CompareShares(before.Shares[dataplane.Unknown], 1) == 0
	wasRejected := isAlwaysUnknown && before.Worst.Outcome.Reason == dataplane.AmbientMode
	rejects := func(v *mesh.View) bool { return v.Ambient == nil && len(v.Ztunnels) > 0 }
	return wasRejected && slices.ContainsFunc(c.Networks[reach.Base].Mesh.Views, rejects) &&
		!slices.ContainsFunc(c.Networks[reach.Head].Mesh.Views, rejects)
}

// skipEquivalentAmbientRouting ignores a request that reaches the same servers as before. Envoy and ztunnel describe the
// same path differently: ztunnel has no subsets, and passes a ServiceEntry without an address through.
func (*classifier) skipEquivalentAmbientRouting(v *verdict) {
	if v.category != rerouted && v.category != passthrough || v.lostProtection != "" || v.Client.Kind != reach.Workload {
		return
	}
	before, after := v.Client.Pods[reach.Base], v.Client.Pods[reach.Head]
	isComparable := before.Ambient == after.Ambient && (!after.Ambient || len(v.Before.Backends) > 0)
	if v.bypassedGateway != "" || isComparable {
		return
	}
	sameShare := func(a, b float64) bool { return reach.CompareShares(a, b) == 0 }
	if maps.EqualFunc(serversOf(&v.Before), serversOf(&v.After), sameShare) {
		v.category = ignored
	}
}

// skipRepairedScrape ignores a scrape that starts to work because Prometheus or its target moves to ambient mode.
// The pod or a monitor asks for that request, so no protection is lost.
func (c *classifier) skipRepairedScrape(v *verdict) {
	if v.category != fixed || v.Request.Source.System != dataplane.Prometheus {
		return
	}
	moves := func(step *dataplane.Step) bool {
		pod := step.Flow.At
		return pod != nil && pod.Ambient && c.Networks[reach.Base].Pod(pod.Source()).HasProxy()
	}
	if slices.ContainsFunc(v.After.Worst.Steps, moves) {
		v.category = ignored
	}
}

// skipFilterOnTunnel ignores the filters of a server's sidecar that only seem new, because a client moves to ambient mode.
// The inbound HTTP filters of an EnvoyFilter also see the CONNECT request of the client's tunnel.
func (*classifier) skipFilterOnTunnel(v *verdict) {
	if v.category != uncertain || v.after == nil || v.Client.Kind != reach.Workload || len(newFilters(&v.Before, &v.After)) == 0 {
		return
	}
	moves := v.Client.Pods[reach.Base].HasProxy() && v.Client.Pods[reach.Head].Ambient
	server := v.Before.Worst.Last().Flow.At
	for step := range v.After.Worst.Proxies() {
		if !server.HasProxy() || step.Flow.At == nil || workloadName(step.Flow.At) != workloadName(server) {
			return
		}
	}
	sameShare := func(a, b float64) bool { return reach.CompareShares(a, b) == 0 }
	if moves && maps.EqualFunc(serversOf(&v.Before), serversOf(&v.After), sameShare) {
		v.category = ignored
	}
}

// checkInboundCapture reports a connection that ztunnel denied before, and that now bypasses it.
func (v *verdict) checkInboundCapture() {
	before, after := v.Before.Worst, v.After.Worst
	if v.category == fixed && v.lostProtection == "" && before.Outcome.DeniedByZtunnel && after.Last().Flow.At != nil &&
		after.Last().Flow.At.Ambient && !slices.ContainsFunc(after.Steps, func(s *dataplane.Step) bool { return s.Authorization != nil }) {
		v.lostProtection = "plaintext connections now bypass ztunnel and its policies"
	}
}

// server is where a request ends.
type server struct {
	name string // a workload, an external host or address, or a proxy's own response
	port int
	tls  bool
}

// serversOf returns the share of the requests that each server receives.
func serversOf(s *reach.Summary) map[server]float64 {
	shares := map[server]float64{}
	for i := range s.Paths {
		p := &s.Paths[i]
		f := p.Last().Flow
		to := server{f.Request.Host, cmp.Or(p.Handling().Port, int(f.Destination.Port())), len(f.TLS) > 0}
		switch {
		case p.Outcome.Failed():
			continue
		case p.Last().Hop != dataplane.Container:
			to = server{name: fmt.Sprint(p.Outcome.Status, p.Outcome.Location)}
		case f.At != nil:
			to.name = workloadName(f.At)
		case f.Endpoint != nil && f.Endpoint.Name != "":
			to.name, _, _ = strings.Cut(f.Endpoint.Name, ":")
			to.port = cmp.Or(to.port, f.Request.Port)
		case f.Destination.Addr() != dataplane.ExternalAddress:
			to.name = f.Destination.Addr().String()
		}
		shares[to] += p.Share
	}
	return shares
}

// countUnenrolled counts the ambient workloads that leave the mesh, and names them in a warning.
func countUnenrolled(d *result.Diff, base, head *dataplane.Network, selected selection) {
	var names []string
	for _, pod := range base.Pods() {
		if idle.MayBeRetired(pod.Pod) {
			continue
		}
		if !pod.Ambient || selected != nil && !selected.has(pod) {
			continue
		}
		if after := head.Pod(pod.Source()); after != nil && !after.InMesh() {
			names = append(names, workloadName(pod))
		}
	}
	slices.Sort(names)
	if names = slices.Compact(names); len(names) == 0 {
		return
	}
	for _, name := range names {
		d.Unenrolled = append(d.Unenrolled, result.UnenrolledWorkload{Name: name})
	}
	list := someNames(names)
	d.Summary.WithoutProxy += len(names)
	d.Warnings = append(d.Warnings, result.Warning{
		Text: "These workloads leave ambient mode and get no sidecar, so they lose mutual TLS and policy enforcement: " + list + ".",
	})
}

// countEnrolled counts the workloads that move from a sidecar to ambient mode.
func countEnrolled(d *result.Diff, base, head *dataplane.Network, selected selection) {
	workloads := map[string]bool{}
	for _, pod := range head.Pods() {
		if idle.MayBeRetired(pod.Pod) {
			continue
		}
		if pod.Ambient && (selected == nil || selected.has(pod)) && base.Pod(pod.Source()).HasProxy() {
			workloads[workloadName(pod)] = true
		}
	}
	d.Summary.ToAmbient = len(workloads)
	if len(workloads) == 0 {
		return
	}
	groups := d.ClientsByGroup()
	hasMoved := func(client string) bool {
		name, _, _ := strings.Cut(client, "@")
		return workloads[name]
	}
	opensEgress := func(c result.CallChange) bool {
		return c.Fate == fixed && c.Before.Reason == dataplane.RegistryOnly && slices.ContainsFunc(groups[c.ClientGroup].Clients, hasMoved)
	}
	if slices.ContainsFunc(d.Calls, opensEgress) {
		message := effect.Problem("ztunnel does not enforce REGISTRY_ONLY, so the workloads that move to ambient mode can reach any host.").
			Next("Restrict their egress with a NetworkPolicy, or check that they need no restriction.")
		gap := effect.Unknown(effect.EgressUnrestricted, result.Ref{}, message)
		d.Gaps = append(d.Gaps, effect.Bind(gap, slices.Sorted(maps.Keys(workloads))))
	}
}

// warnOfEnrollment names the workloads for which a new ambient label does not do what its author probably expects.
func warnOfEnrollment(d *result.Diff, base, head *dataplane.Network, selected selection) {
	var texts []string
	workloads := map[string][]string{} // by text
	for _, pod := range head.Pods() {
		isIgnored := pod.AmbientLabelIgnored()
		optsOut := pod.Ambient && injection.OptsOut(pod.Labels, pod.Annotations) && pod.Labels[snapshot.DataplaneModeLabel] == ""
		if !isIgnored && !optsOut || selected != nil && !selected.has(pod) {
			continue
		}
		var text string
		switch before := base.Pod(pod.Source()); {
		case before == nil, isIgnored && before.AmbientLabelIgnored(), optsOut && before.InMesh():
			continue
		case optsOut:
			text = "Ambient mode ignores " + injection.PodKey + ", so the mesh's policies now apply to %s. " +
				"To keep pods outside the mesh, label them istio.io/dataplane-mode=none."
		case pod.Proxy().View.Ambient == nil:
			text = "istiod does not run the ambient profile (PILOT_ENABLE_AMBIENT), so the ambient label has no effect on %s. " +
				"Install that profile first. For a migration plan, run kubectl mesh-audit suggest --ambient."
		default:
			text = "istio-cni does not add %s to ambient mode, despite the label. Check its profile, excludeNamespaces and enablementSelectors."
		}
		if workloads[text] == nil {
			texts = append(texts, text)
		}
		workloads[text] = append(workloads[text], workloadName(pod))
	}
	for _, text := range texts {
		d.Warnings = append(d.Warnings, result.Warning{Text: fmt.Sprintf(text, someNames(slices.Compact(workloads[text])))})
	}
}

func someNames(names []string) string {
	const maxNames = 5
	list := strings.Join(names[:min(len(names), maxNames)], ", ")
	if len(names) > maxNames {
		list += fmt.Sprintf(" and %d more", len(names)-maxNames)
	}
	return list
}
