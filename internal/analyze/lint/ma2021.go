package lint

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"

	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/rejected"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

var patchMatchesNothing = &Rule{
	ID: "MA2021", Name: "envoyfilter-matches-nothing", Severity: result.SeverityWarning, Since: "0.1.0",
	Needs: []string{"EnvoyFilter", "Service", "Gateway", "Pod"},
	Run: func(p *Pass) {
		uses := p.patchUses()
		for _, view := range p.Mesh.Views {
			for _, filter := range view.EnvoyFilters {
				for i, patch := range filter.Spec.GetConfigPatches() {
					if use := uses[patchID{filter.Ref(), i}]; use != nil && !use.matched && !hasMatchedVariant(uses, patch) {
						p.reportUnmatched(filter.Ref(), i, use)
					}
				}
			}
		}
	},
}

type configPatch = networking.EnvoyFilter_EnvoyConfigObjectPatch

type patchID struct {
	filter result.Ref
	index  int
}

// patchUse is what became of a patch on the proxies that it selects.
type patchUse struct {
	patch   *configPatch
	proxy   *mesh.Proxy // one of them
	matched bool
	skipped bool // some proxies were not checked
}

// patchUses builds proxy configurations until each patch has matched once.
func (p *Pass) patchUses() map[patchID]*patchUse {
	uses := map[patchID]*patchUse{}
	budget := rejected.BuildBudget{Unlimited: p.unlimited}
	// A builder patches a resource that scopes share only once, so the matches of all scopes are collected.
	builders, matched := map[*mesh.View]*xds.Builder{}, map[*configPatch]bool{}
	addMatches := func(proxy *mesh.Proxy, inbound bool) {
		if builders[proxy.View] == nil {
			recorder := scope.NewRecorder()
			builders[proxy.View] = xds.New(proxy.View, scope.NewScoper(proxy.View, recorder), recorder)
		}
		for _, patch := range builders[proxy.View].MatchedPatches(proxy, inbound) {
			matched[patch] = true
		}
	}
	for s := range p.scopes() {
		for i, g := range p.groups[s.ID] {
			proxy := p.Proxy(g)
			for _, inbound := range []bool{true, false} {
				if inbound && proxy.Kind == mesh.RouterProxy || !inbound && (i > 0 || len(s.Resources.LDS) == 0) {
					continue
				}
				open := openPatches(uses, proxy, inbound)
				built := len(open) > 0 && budget.Spend(fmt.Sprintln(proxy.Version, dataplane.EnvoyFiltersOf(proxy)), proxy, s, inbound)
				if built {
					addMatches(proxy, inbound)
				}
				for _, o := range open {
					o.matched, o.skipped = matched[o.patch], o.skipped || !built
				}
			}
		}
	}
	return uses
}

// openPatches returns the patches for one direction of a proxy that have not matched yet.
func openPatches(uses map[patchID]*patchUse, proxy *mesh.Proxy, inbound bool) (open []*patchUse) {
	context := networking.EnvoyFilter_SIDECAR_OUTBOUND
	if inbound {
		context = networking.EnvoyFilter_SIDECAR_INBOUND
	} else if proxy.Kind == mesh.RouterProxy {
		context = networking.EnvoyFilter_GATEWAY
	}
	for _, filter := range dataplane.EnvoyFiltersOf(proxy) {
		for i, patch := range filter.Spec.GetConfigPatches() {
			id := patchID{filter.Ref(), i}
			if needsMatch(patch) && cmp.Or(patch.GetMatch().GetContext(), context) == context && (uses[id] == nil || !uses[id].matched) {
				use := cmp.Or(uses[id], &patchUse{})
				use.patch, use.proxy = patch, proxy
				uses[id], open = use, append(open, use)
			}
		}
	}
	return open
}

// needsMatch is false for a patch that adds a top-level resource.
func needsMatch(patch *configPatch) bool {
	switch patch.GetApplyTo() {
	case networking.EnvoyFilter_CLUSTER, networking.EnvoyFilter_LISTENER:
		operation := patch.GetPatch().GetOperation()
		return operation == networking.EnvoyFilter_Patch_MERGE || operation == networking.EnvoyFilter_Patch_REMOVE
	case networking.EnvoyFilter_LISTENER_FILTER, networking.EnvoyFilter_FILTER_CHAIN, networking.EnvoyFilter_NETWORK_FILTER,
		networking.EnvoyFilter_HTTP_FILTER, networking.EnvoyFilter_ROUTE_CONFIGURATION, networking.EnvoyFilter_VIRTUAL_HOST,
		networking.EnvoyFilter_HTTP_ROUTE:
		return true
	default:
		return false
	}
}

// hasMatchedVariant reports whether the same patch for another proxy version matches, as is usual during an upgrade.
func hasMatchedVariant(uses map[patchID]*patchUse, patch *configPatch) bool {
	version := func(p *configPatch) string { return p.GetMatch().GetProxy().GetProxyVersion() }
	name := func(p *configPatch) string { return p.GetPatch().GetValue().GetFields()["name"].GetStringValue() }
	for _, use := range uses {
		if other := use.patch; use.matched && version(patch) != "" && version(other) != "" && version(other) != version(patch) &&
			other.GetApplyTo() == patch.GetApplyTo() && name(other) == name(patch) {
			return true
		}
	}
	return false
}

func (p *Pass) reportUnmatched(filter result.Ref, index int, use *patchUse) {
	match, proxy := use.patch.GetMatch(), use.proxy
	f := result.Finding{
		Object: filter, Field: fmt.Sprintf("spec.configPatches[%d].match", index), Message: "EnvoyFilter patch matches nothing",
		Cause: "The patch has applyTo " + use.patch.GetApplyTo().String() +
			", but no Envoy configuration of that type on the selected proxies meets the patch's match conditions.",
	}
	// Clusters, outbound ports and virtual hosts can come from manifests that are not in the input.
	certain := p.whole() ||
		match.GetCluster() == nil && (proxy.Kind == mesh.RouterProxy || match.GetContext() == networking.EnvoyFilter_SIDECAR_INBOUND)
	network := match.GetListener().GetFilterChain().GetFilter()
	if matches, err := regexp.MatchString(match.GetProxy().GetProxyVersion(), proxy.Version.String()); err == nil && !matches {
		f.Cause, certain = "The patch's proxyVersion does not match the proxy version, "+proxy.Version.String()+".", !proxy.View.VersionAssumed
	} else if name := cmp.Or(network.GetSubFilter().GetName(), network.GetName()); name != "" {
		f.Cause = "The patch refers to filter " + name +
			", but that filter is not in any matching filter chain when istiod applies the patch."
		certain = certain || match.GetListener().GetPortNumber() == 0 && !strings.HasPrefix(name, "envoy.filters.")
	}
	if use.skipped && certain {
		p.noteLimit()
	}
	if use.skipped || !certain {
		p.NotJudged(filter, "EnvoyFilter patch %s matches nothing in the analyzed proxies, "+
			"but may match configuration that was not analyzed", f.Field)
		return
	}
	p.Report(f)
}
