package lint

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/cause"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/resource/unseen"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// isPlaceholder reports whether an object only represents a resource that is missing from the input.
func (p *Pass) isPlaceholder(ref result.Ref) bool { return p.metaOf(ref).Placeholder() }

// restsOnPlaceholder reports whether a dead end might only result from an assumption. The subsets of an assumed Service are
// not assumed, but nothing shows that a namespace which the input never mentions uses them.
func (p *Pass) restsOnPlaceholder(c result.Cause, client *mesh.Proxy) bool {
	lacksRule := c.Word == cause.UnknownSubset && c.Object.Kind == "Service" && client.Namespace != unseen.OtherNamespace
	return p.isPlaceholder(c.Object) && !lacksRule
}

// isAssumedService reports whether only a placeholder defines a host.
func (p *Pass) isAssumedService(view *mesh.View, host string) bool {
	services := view.ServicesByHost(host)
	return len(services) > 0 && !slices.ContainsFunc(services, func(svc *mesh.Service) bool { return !p.isPlaceholder(svc.Ref) })
}

// mayExistElsewhere reports whether another repository might define the host of a callout, or the port of an assumed Service.
func (p *Pass) mayExistElsewhere(m *missingCallout) bool {
	view := p.Proxy(m.groups[0]).View
	if p.isAssumedService(view, m.Host) {
		return view.ServicesByHost(m.Host)[0].Port(m.Port) == nil
	}
	return m.Host != "" && !p.definesService(view, m.Host) && !p.holds(m.Host)
}

// isUnproven records a policy as unchecked if its apparent fault rests on a placeholder.
func (p *Pass) isUnproven(policy result.Ref, d dataplane.Doubt) bool {
	if d.Placeholder {
		p.NotJudged(policy, "cannot check the policy, because %s", d.Message().String())
	}
	return d.Placeholder
}

// listSkipped lists the sources that were not rendered and the references that placeholders satisfy.
func (p *Pass) listSkipped() {
	for _, gap := range p.Mesh.Snapshot.Gaps {
		if inventory.IsNoGatewayPods(gap) { // MA2008 reports it
			continue
		}
		// An assumption about an installer, such as its Istio version, leaves no check open.
		key := objectKey(gap.Object)
		if isSkippedSource(gap) || gap.Kind == result.Assumed && gap.Counted && (gap.Object.IsZero() || p.Mesh.Snapshot.Has(key)) {
			p.NotJudged(gap.Object, "%s", gap.Text)
		}
	}
}

// isSkippedSource applies to the gaps of a snapshot, which describe the input rather than the model.
func isSkippedSource(gap result.Gap) bool {
	return gap.Kind == result.Unmodelled && !gap.Beside && !effect.IsFailedDownload(gap)
}

// nothingAnalyzed returns a blocking gap if sources were skipped and the rest has no workload or route.
func nothingAnalyzed(snap *snapshot.Snapshot) []result.Gap {
	isApplication := func(pod snapshot.Pod) bool { return !pod.Placeholder() && pod.Labels["app"] != "istiod" }
	if len(snap.VirtualServices)+len(snap.Routing) > 0 || slices.ContainsFunc(snap.Pods, isApplication) ||
		!slices.ContainsFunc(snap.Gaps, isSkippedSource) {
		return nil
	}
	return []result.Gap{{Kind: result.Unmodelled, Blocks: result.BlocksAll, All: true,
		Text: "No workload or route was analyzed, and some manifest sources, such as Helm charts, were skipped. " +
			"Make the skipped sources available to mesh-audit, then run lint again."}}
}
