package lint

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/cause"
	"github.com/mesh-audit/mesh-audit/internal/load/placeholder"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// weighGuesses is the only place where an assumption about the input changes a finding. The finding names each assumption
// that it rests on, and stays an error only if that is an undisputed gateway. Rules report the severity for a complete mesh.
func (p *Pass) weighGuesses(f *finding) {
	if f.Assumed || f.affectsOnly(isAssumedSidecar) {
		f.markAssumed()
	}
	unproven := cmp.Or(p.assumedChartNote(f), p.assumedAbsenceNote(f), f.guessedSidecarNote(), p.disputedGatewayNote(f))
	f.Unproven = f.Unproven || unproven != ""
	hasUserSeverity := p.severities[f.Rule] != ""
	if unproven != "" && !hasUserSeverity {
		f.limitToWarning()
	}
	hasPlaceholder := slices.ContainsFunc(p.assumedCharts(), func(c assumedChart) bool { return c.placeholderIn(f) != "" })
	if f.guessedSidecar.Text != "" || hasPlaceholder {
		f.Fix = nil // it would break the server's own TLS, or replace the real value
		f.edits = nil
	}
	f.guesses = strings.TrimSpace(unproven + " " + p.assumedGatewayNote(f))
	f.Cause = strings.TrimSpace(f.Cause + " " + f.guesses)
}

// ruleCause returns the cause without the assumptions that weighGuesses appended.
func (f *finding) ruleCause() string {
	return strings.TrimSpace(strings.TrimSuffix(f.Cause, f.guesses))
}

// isAssumedSidecar relies on every other idle pod having an owner.
func isAssumedSidecar(g *result.Group) bool { return g.Proxies == 0 && g.Workload == "" }

// affectsOnly reports whether the finding affects some proxies, and all of them match.
func (f *finding) affectsOnly(matches func(*result.Group) bool) bool {
	for g := range f.touched {
		if !matches(g) {
			return false
		}
	}
	return len(f.touched) > 0
}

// markAssumed marks a finding that depends on assumed sidecars or servers.
func (f *finding) markAssumed() {
	f.Assumed = true
	f.limitToWarning()
}

func (f *finding) limitToWarning() {
	if f.Severity == result.SeverityError {
		f.Severity = result.SeverityWarning
	}
}

// assumedAbsenceNote returns "" if the input proves that a resource does not exist. A diff proves it by deleting the resource.
func (p *Pass) assumedAbsenceNote(f *finding) string {
	missing := f.missing
	if missing == nil || p.omitsGatewayNamespace(f.Object, missing.key) {
		return ""
	}
	answer := p.lookUp(missing)
	isInOtherRevision := p.otherRevision != nil && p.otherRevision.lookUp(missing).Presence == inventory.Present
	if answer.Reason == "" || isInOtherRevision {
		return ""
	}
	return fmt.Sprintf("The %s is assumed to be absent, but %s. %s.", missing.noun(), answer.Reason, answer.NextStep)
}

func (f *finding) guessedSidecarNote() string {
	if f.guessedSidecar.Text == "" {
		return ""
	}
	return sentence(f.guessedSidecar.Text) + " " + f.guessedSidecar.NextStep + "."
}

// assumedGatewayNote returns "" unless all proxies that show the finding are placeholders for gateways.
func (p *Pass) assumedGatewayNote(f *finding) string {
	groups := slices.Clone(f.decidedAt)
	for g := range f.touched {
		if !p.isAssumedGateway(g) {
			return ""
		}
		groups = append(groups, g)
	}
	var names []string
	for _, g := range groups {
		if !p.isAssumedGateway(g) {
			return ""
		}
		names = append(names, p.nameOf(g))
	}
	if len(names) == 0 {
		return ""
	}
	return "Gateway workload " + slices.Min(names) + " is assumed, because the input lacks its pods."
}

// disputedGatewayNote returns "" unless a gateway has several placeholders, and only some of them show the finding.
func (p *Pass) disputedGatewayNote(f *finding) string {
	failsForAll := map[string]bool{} // by gateway
	for g := range f.touched {
		if !p.isAssumedGateway(g) || p.Proxy(g).Pod.Labels[placeholder.ReadingLabel] == "" {
			return ""
		}
		failsForAll[p.Proxy(g).Pod.Labels[placeholder.ReadingLabel]] = true
	}
	if len(failsForAll) == 0 {
		return ""
	}
	for g, proxy := range p.gateways() {
		if _, isAffected := f.touched[g]; !isAffected {
			delete(failsForAll, proxy.Pod.Labels[placeholder.ReadingLabel])
		}
	}
	if len(failsForAll) > 0 {
		return ""
	}
	return "The routes disagree about their gateway, so another route might be the wrong one."
}

func (p *Pass) isAssumedGateway(g *result.Group) bool {
	return g.Kind == result.Router && p.Proxy(g).Pod.Placeholder()
}

// assumedChartNote returns "" unless the finding involves a chart that was rendered with assumed values.
func (p *Pass) assumedChartNote(f *finding) string {
	for _, chart := range p.assumedCharts() {
		if value := chart.placeholderIn(f); value != "" {
			return fmt.Sprintf("%s is a placeholder for a Helm value of %s that is secret or not in the input.", value, refText(chart.Object))
		}
		if chart.hasOnlyPlaceholders() || !p.involves(f, chart) {
			continue
		}
		if chart.Topic == effect.DefaultValuesTopic {
			return fmt.Sprintf("The namespace and values of chart %s are assumed. To set them, list the chart under \"releases\" "+
				"in .mesh-audit.yaml.", chart.Object.Name)
		}
		return fmt.Sprintf("Some Helm values of %s are not in the input, so defaults or placeholders are assumed.", refText(chart.Object))
	}
	return ""
}

// assumedChart is the gap that records which release or chart has assumed values.
type assumedChart struct{ *result.Gap }

func (p *Pass) findAssumedCharts() (charts []assumedChart) {
	gaps := p.input().AllGaps()
	for i := range gaps {
		if topic := gaps[i].Topic; topic == effect.DefaultValuesTopic || topic == effect.AssumedValuesTopic {
			charts = append(charts, assumedChart{&gaps[i]})
		}
	}
	return charts
}

// hasOnlyPlaceholders reports whether all values are known, except those whose placeholders the gap lists as its facts.
func (c assumedChart) hasOnlyPlaceholders() bool {
	return c.Topic == effect.AssumedValuesTopic && len(c.Facts) > 0
}

// placeholderIn returns the placeholder that a finding quotes as a name, label or port, or "".
func (c assumedChart) placeholderIn(f *finding) string {
	const minLength = 5 // a shorter one is a count or weight, which any finding can contain
	for _, value := range c.Facts {
		if c.hasOnlyPlaceholders() && len(value) >= minLength && strings.Contains(f.Message+" "+f.Cause, value) {
			return value
		}
	}
	return ""
}

// deploys compares the places of the declarations. An ApplicationSet declares all its Applications in one place.
func (c assumedChart) deploys(meta *snapshot.Meta) bool {
	release := meta.ManagedBy
	if release == nil || release.Source != c.Object.Source {
		return false
	}
	return release.Kind != c.Object.Kind || release.Name == c.Object.Name
}

// involves reports whether a chart renders the finding's resource, a related one, all affected workloads, or what it reports as missing.
func (p *Pass) involves(f *finding, chart assumedChart) bool {
	deploys := func(ref result.Ref) bool { return chart.deploys(p.metaOf(ref)) }
	deploysWorkload := func(g *result.Group) bool {
		pod := p.Proxy(g).Pod
		owner := inventory.WorkloadOf(pod)
		return deploys(result.Ref{Kind: owner.Kind, Namespace: owner.Namespace, Name: owner.Name, Cluster: pod.Cluster})
	}
	deploysResource := deploys(f.Object) || slices.ContainsFunc(f.related, deploys)
	deploysProxies := !f.failsAtAnyProxy() && f.affectsOnly(deploysWorkload)
	return deploysResource || deploysProxies || f.missing != nil && p.mayDeploy(chart, f.missing)
}

// failsAtAnyProxy reports whether a route names a host, port or subset that does not exist, wherever its proxies run.
func (f *finding) failsAtAnyProxy() bool {
	return f.dead != nil && slices.Contains([]string{cause.UnknownHost, cause.UnknownPort, cause.UnknownSubset}, f.dead.causes[0].Word)
}

// mayDeploy reports whether a chart would create a missing resource in another namespace, or with another release name.
func (p *Pass) mayDeploy(chart assumedChart, missing *missingResource) bool {
	snap := p.Mesh.Snapshot
	if missing.key.Kind == inventory.Workload {
		return slices.ContainsFunc(snap.Workloads, func(w snapshot.Workload) bool {
			return chart.deploys(&w.Meta) && includes(w.PodLabels, missing.selector)
		})
	}
	for _, table := range snap.Tables() {
		for meta := range table.All() {
			withoutRelease := strings.TrimPrefix(meta.Name, path.Base(chart.Object.Name)+"-")
			isNamesake := meta.Kind == missing.key.Kind && strings.Contains("-"+missing.key.Name+"-", "-"+withoutRelease+"-")
			if isNamesake && chart.deploys(meta) {
				return true
			}
		}
	}
	return false
}
