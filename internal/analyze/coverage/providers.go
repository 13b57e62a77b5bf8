package coverage

import (
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/reach"
)

// checkHiddenProviders reports the Sidecars that stop importing services while a proxy uses an extension provider
// whose service is unknown. Without its cluster, Envoy denies requests, loses telemetry or rejects listeners.
func (c *Comparison) checkHiddenProviders() {
	losesConfig := slices.ContainsFunc(c.Diff.Changes, func(change result.Change) bool { return change.Kind == result.Lost })
	if !losesConfig && len(c.Head.Callouts()) == 0 {
		return
	}
	scopers := map[*mesh.View]*scope.Scoper{}
	scopeOf := func(p *mesh.Proxy) *scope.Scope {
		if scopers[p.View] == nil {
			scopers[p.View] = scope.NewScoper(p.View, scope.NewRecorder())
		}
		return scopers[p.View].For(p)
	}
	dependencies := [2]*dependency.Index{dependency.New(c.Base.Mesh, nil), dependency.New(c.Head.Mesh, nil)}
	for before, pod := range c.workloadProxies {
		previous := before.Proxy()
		c.checkUndefinedCallouts(previous, pod.Proxy(), scopeOf)
		c.checkDroppedCallouts(previous, pod.Proxy(), dependencies)
		uses := scope.UnknownProviders(pod.Proxy())
		if len(uses) == 0 {
			continue
		}
		if s := scopeOf(pod.Proxy()); s.Sidecar != nil && stopsImporting(scopeOf(previous), s) {
			by := uses[0].By
			c.gaps.Block("provider-not-imported", s.Sidecar.Ref(),
				effect.Problem("this Sidecar no longer imports some services, and extension provider %s (used by %s %s/%s) might need one "+
					"of them.", uses[0].Name, by.Kind, by.Namespace, by.Name).
					Next("To check this, supply the mesh configuration with --mesh-config."))
		}
	}
}

// stopsImporting reports whether a scope loses a service that is still in the mesh.
func stopsImporting(before, after *scope.Scope) bool {
	return slices.ContainsFunc(before.Services, func(svc *scope.Service) bool {
		return after.Service(svc.Host) == nil && after.View.ServicesByHost(svc.Host) != nil
	})
}

// checkUndefinedCallouts reports a filter's host that the change hides, if its service is not in the input. No prediction has its cluster.
func (c *Comparison) checkUndefinedCallouts(before, after *mesh.Proxy, scopeOf func(*mesh.Proxy) *scope.Scope) {
	for _, callout := range c.Head.Callouts().OfFilters(after) {
		isUndefined := callout.Host != "" && len(before.View.ServicesByHost(callout.Host))+len(after.View.ServicesByHost(callout.Host)) == 0
		if !isUndefined || !c.Head.MayBeSupplied(after.View, callout) {
			continue
		}
		if wouldReceive(before, scopeOf(before), callout) && !wouldReceive(after, scopeOf(after), callout) && c.Head.Uses(after, callout) {
			c.gaps.Block("callout-host-hidden", callout.Source,
				effect.Problem("the change can hide %s from the proxies that call it.", callout.Host).
					Explain("Without its cluster, %s.", effect.Wording(callout.Consequence())).
					Next("To check this, add its Service or ServiceEntry "+effect.ToInput+", or use --on with a cluster snapshot."))
		}
	}
}

// checkDroppedCallouts reports a filter's cluster that a gateway starts to lose on incremental pushes, which no trace shows.
func (c *Comparison) checkDroppedCallouts(before, after *mesh.Proxy, dependencies [2]*dependency.Index) {
	for _, callout := range dependencies[reach.Head].DroppedCallouts(c.Head, after) {
		broken := slices.Concat(c.Base.MissingCallouts(c.Base.PodOf(before)), dependencies[reach.Base].DroppedCallouts(c.Base, before))
		wasBroken := slices.ContainsFunc(broken, func(old *dataplane.Callout) bool { return old.Cluster == callout.Cluster })
		if !wasBroken && !callout.Dormant {
			c.gaps.Block("callout-cluster-dropped", callout.Source,
				effect.Problem("the gateway can lose the cluster of %s, which this EnvoyFilter calls.", callout.Host).
					Explain("%s Without the cluster, %s.", effect.Wording(dependency.DroppedReference(after)), effect.Wording(callout.Consequence())).
					Next(dependency.KeepReference))
		}
	}
}

// wouldReceive reports whether a proxy would keep the cluster of a callout, if a public service had its host.
func wouldReceive(proxy *mesh.Proxy, s *scope.Scope, callout *dataplane.Callout) bool {
	if proxy.Kind == mesh.RouterProxy && proxy.View.Flags.FilterGatewayClusterConfig {
		listsHost := func(f *snapshot.EnvoyFilter) bool {
			return strings.Contains(f.Annotations[dependency.ReferencedServices], callout.Host)
		}
		return callout.Source.Kind == "RequestAuthentication" ||
			proxy.View.Behaviours.StableGatewayExtras && slices.ContainsFunc(dataplane.EnvoyFiltersOf(proxy), listsHost)
	}
	namespace := dependency.Record{Host: callout.Host}.Service().Namespace
	return s.Sidecar == nil || scope.Imports(proxy.View, s.Sidecar.Spec, proxy.Namespace, namespace, callout.Host)
}
