package change

import (
	"fmt"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/reach"
)

// filteredClusterRace explains why no order is safe if a gateway with the cluster filter loses a backend of a route that stays in use.
// istiod pushes clusters before routes, so the old route briefly has no cluster (istio/istio#29131). It returns "" otherwise.
func (a *Analysis) filteredClusterRace() string {
	scopers := map[*mesh.View]*scope.Scoper{}
	for _, f := range a.findings {
		if f.From.Kind != result.Router || !f.Before.Works || !f.After.Works {
			continue
		}
		from := dataplane.Source{Namespace: f.From.Namespace, Pod: f.From.Name, Cluster: remoteName(a.diff(), f.From.Cluster)}
		gateway := a.networks[reach.Head].Pod(from)
		if !gateway.IsGateway() || !gateway.Proxy().View.Flags.FilterGatewayClusterConfig {
			continue
		}
		view := gateway.Proxy().View
		if scopers[view] == nil {
			scopers[view] = scope.NewScoper(view, scope.NewRecorder())
		}
		services := scopers[view].For(gateway.Proxy()).Services
		for _, old := range f.Before.AnsweredBy {
			stillUsed := slices.ContainsFunc(f.After.AnsweredBy, func(backend result.Answer) bool { return backend.Service == old.Service })
			kept := slices.ContainsFunc(services, func(svc *scope.Service) bool { return svc.Host == old.Service })
			if !stillUsed && !kept && old.Service != "" {
				return fmt.Sprintf("with PILOT_FILTER_GATEWAY_CLUSTER_CONFIG, gateway %s loses its cluster for %s before it receives the new route, "+
					"so requests to %s briefly fail (NC). Keep another route to the old backend, and remove that route in a later change.",
					workloadName(gateway), old.Service, f.Call.Host)
			}
		}
	}
	return ""
}

// warnOfGatewayFilter states the risk of turning on the cluster filter. Only later route changes show it.
func (a *Analysis) warnOfGatewayFilter(d *result.Diff) {
	filters := func(view *mesh.View) bool { return view.Flags.FilterGatewayClusterConfig }
	isFiltered := func(pod *dataplane.Pod) bool { return pod.IsGateway() && filters(pod.Proxy().View) }
	if !slices.ContainsFunc(a.networks[reach.Base].Mesh.Views, filters) && slices.ContainsFunc(a.networks[reach.Head].Pods(), isFiltered) {
		text := "The change turns on the gateway cluster filter. " + dependency.GatewayFilterRisk
		if d.Summary.AssumedSidecars > 0 {
			text += " The saving is a lower bound, because the filter also removes the Services that the input lacks."
		}
		d.Warnings = append(d.Warnings, result.Warning{Text: text})
	}
}
