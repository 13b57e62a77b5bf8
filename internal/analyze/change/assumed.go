package change

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/declared"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/reach"
)

// assumedFailures keeps a gate from passing a change to a gateway route that only appears to be broken already.
// A request that fails in the base cannot be lost. If it fails because of assumed or missing input, it may work in the real mesh.
type assumedFailures struct {
	*Analysis
	base    *dataplane.Network
	enabled bool
	altered []*result.Input // the routes and Gateways that the change removes or alters
	gaps    effect.Gaps

	attachments *declared.Attachments // of the head
}

// newAssumedFailures returns a check that finds nothing for a cluster export, or for a state between the base and the head.
func (a *Analysis) newAssumedFailures(head *dataplane.Network) *assumedFailures {
	f := &assumedFailures{Analysis: a, base: a.networks[reach.Base], attachments: declared.NewAttachments(head)}
	if head != a.networks[reach.Head] || f.base.Mesh.Snapshot.Whole() {
		return f
	}
	f.enabled = true
	for i := range a.edits() {
		if in := &a.edits()[i]; altersRouting(in) {
			f.altered = append(f.altered, in)
		}
	}
	return f
}

func (f *assumedFailures) report(object result.Ref, prefix effect.Wording, subject string, doubt dataplane.Doubt) {
	nextStep := "Check that no client depends on the route, or add the resources that it needs " + effect.ToInput + ", or use --on."
	if doubt.NextStep != "" {
		nextStep = doubt.NextStep + ". Otherwise, check that no client depends on the route."
	}
	f.gaps.Block("route-already-fails", object,
		effect.Problem("the change removes or alters the route for %s%s, and mesh-audit cannot check the effect.", prefix, subject).
			Explain("mesh-audit predicts that the route already fails without the change, but the route might work in your cluster. Reason "+
				"for the predicted failure: %s.", effect.Wording(doubt.Text)).
			Next("%s", effect.Wording(nextStep)))
}

// checkRequest examines a gateway request that fails in both meshes.
func (f *assumedFailures) checkRequest(d *reach.Difference) {
	if !f.enabled || f.selected != nil && !slices.ContainsFunc(d.Client.Pods[:], f.selected.has) {
		return
	}
	before := gatewayRoutes(&d.Before)
	hidden := d.Before.Worst.Outcome.Reason == dataplane.ConfigRejected && len(f.altered) > 0 // the trace can end before the route
	if !hidden && (len(before) == 0 || slices.Equal(before, gatewayRoutes(&d.After))) {
		return
	}
	for i := range d.Before.Paths {
		if doubt := f.base.Doubt(&d.Before.Paths[i]); doubt.Text != "" {
			f.report(result.Ref{}, "requests to ", d.Destination.Name(), doubt)
			return
		}
	}
}

// gatewayRoutes returns the clusters that the gateway selects for a request. A route that selects none contributes "".
func gatewayRoutes(s *reach.Summary) (clusters []string) {
	for i := range s.Paths {
		for step := range s.Paths[i].Proxies() {
			if route := step.Envoy.At(calls.Route); step.Envoy.Outcome.Cluster != "" || route != nil && route.Message != nil {
				clusters = append(clusters, step.Envoy.Outcome.Cluster)
			}
			break
		}
	}
	slices.Sort(clusters)
	return slices.Compact(clusters)
}
