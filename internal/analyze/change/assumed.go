package change

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/calls"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/audit/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/analyze/reach"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/shared/effect"
)

// assumedFailures keeps a gate from passing a change to a gateway route that only appears to be broken already.
// A request that fails in the base cannot be lost. If it fails because of assumed or missing input, it may work in the real mesh.
type assumedFailures struct {
	*Analysis
	base    *dataplane.Network
	enabled bool
	altered []*result.Input // the routes and Gateways that the change removes or alters
	gaps    effect.Gaps
}

// newAssumedFailures returns a check that finds nothing for a cluster export, or for a state between the base and the head.
func (a *Analysis) newAssumedFailures(head *dataplane.Network) *assumedFailures {
	f := &assumedFailures{Analysis: a, base: a.networks[reach.Base]}
	if head != a.networks[reach.Head] || f.base.Mesh.Snapshot.Whole() {
		return f
	}
	f.enabled = true
	for i := range a.diff().Inputs {
		if in := &a.diff().Inputs[i]; altersRouting(in) {
			f.altered = append(f.altered, in)
		}
	}
	return f
}

func (f *assumedFailures) report(object result.Ref, subject, reason string) {
	f.gaps.Block(object,
		"The change removes or alters the route for %s, and mesh-audit cannot check the effect. mesh-audit predicts that the route already "+
			"fails without the change, but the route might work in your cluster. Reason for the predicted failure: %s.",
		subject, reason)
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
		if reason := f.doubt(&d.Before.Paths[i]); reason != "" {
			f.report(result.Ref{}, "requests to "+d.Destination.Name(), reason)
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

// doubt explains why a failure may result from assumed or missing input. It returns "" if the input proves the failure.
func (f *assumedFailures) doubt(p *dataplane.Path) string {
	last := p.Last()
	switch p.Outcome.Reason {
	case dataplane.ConfigRejected:
		return "Envoy would reject the gateway's configuration, although a running gateway might still use an earlier, valid configuration"
	case dataplane.AuthorizerFailed:
		if last.Check != nil {
			return f.doubt(last.Check)
		}
		return ""
	case dataplane.DeniedByPolicy:
		for first := range p.Proxies() {
			if name := f.base.PossibleIdentity(first.Flow.At, last.Flow.At); name != "" {
				return "an AuthorizationPolicy appears to deny the gateway, but mesh-audit had to guess the gateway's identity. " +
					"The real identity might be " + name + ", which is listed in a policy. " +
					"Add the gateway's manifests and the mesh configuration to the input"
			}
			break
		}
		return ""
	case dataplane.BlockedByNetworkPolicy:
		if from := last.Flow.From; from != nil && from.Placeholder() {
			return "a NetworkPolicy appears to block the gateway, but mesh-audit had to guess the gateway's namespace and labels. " +
				"Add the gateway's manifests to the input"
		}
		return ""
	case dataplane.FaultInjected, dataplane.DirectResponse, dataplane.NoRoute, dataplane.InvalidToken, dataplane.RoutingLoop:
		return ""
	default:
		return f.backendDoubt(p)
	}
}

// backendDoubt covers the failures that depend on the destination's Service, DestinationRule or pods.
func (f *assumedFailures) backendDoubt(p *dataplane.Path) string {
	backend, reason, inv := p.Backend(), p.Outcome.Reason, f.base.Inventory()
	model := p.BackendService()
	switch {
	case backend.Host == "":
		return ""
	case model == nil:
		return notInInput("the Service or ServiceEntry for "+backend.Host, inv.Host(backend.Host))
	}
	svc := f.base.Service(model.Namespace, model.ObjectName)
	if svc == nil || !model.Kubernetes {
		return ""
	}
	name := svc.Namespace + "/" + svc.Name
	switch {
	case svc.Placeholder():
		return notInInput("Service "+name, inv.Object(svc.Key()))
	case reason == dataplane.NoCluster && svc.Port(backend.Port) == nil:
		return ""
	case len(f.base.Backends(svc)) == 0 && slices.ContainsFunc(f.base.Mesh.Snapshot.Workloads, func(w snapshot.Workload) bool {
		return w.Namespace == svc.Namespace && w.Replicas == 0 && snapshot.Selects(svc.Spec.Selector, w.PodLabels)
	}) && inv.Workloads(svc.Namespace).Reason != "":
		return "the workload of Service " + name + " has no replicas in the input, but something else might scale it up. " +
			"Use --on with a cluster snapshot"
	case len(f.base.Backends(svc)) == 0:
		return notInInput("the workload of Service "+name, inv.Workloads(svc.Namespace))
	case reason == dataplane.NoCluster && backend.Subset != "" && inv.Managed(svc.Namespace):
		return notInInput("the DestinationRule for subset "+backend.Subset+" of Service "+name, inv.Workloads(svc.Namespace))
	case reason == dataplane.MTLSWithoutSidecar:
		return notInInput("Namespace "+svc.Namespace+", which may enable sidecar injection,",
			inv.Object(snapshot.Key{Kind: "Namespace", Name: svc.Namespace}))
	}
	return ""
}

// notInInput describes a resource that might exist outside the input. It returns "" if the input decides the question.
func notInInput(subject string, answer inventory.Answer) string {
	if answer.Reason == "" {
		return ""
	}
	return subject + " is not in the input, but " + answer.Reason
}
