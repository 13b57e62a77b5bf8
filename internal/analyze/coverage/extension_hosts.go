package coverage

import (
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// extensionHost is a host that the settings of an EnvoyFilter or WasmPlugin name.
type extensionHost struct {
	source result.Ref
	host   string
}

// checkExtensionHosts warns if a proxy loses the clusters of a host that one of its filters or plugins names. The settings do not
// prove a call. Those that do are callouts, which are traced.
func (c *Comparison) checkExtensionHosts() {
	if !slices.ContainsFunc(c.Diff.Changes, func(change result.Change) bool { return change.Kind == result.Lost }) {
		return
	}
	hasExtensions := func(view *mesh.View) bool { return len(view.EnvoyFilters)+len(view.Policies.WasmPlugins) > 0 }
	if !slices.ContainsFunc(c.Head.Mesh.Views, hasExtensions) {
		return
	}
	named := extensionIndex{}
	losers := map[extensionHost]sets.Set[string]{}
	var order []extensionHost
	for before, after := range c.workloadProxies {
		for _, use := range named.of(before.Proxy(), after.Proxy()) {
			isCallout := func(callout *dataplane.Callout) bool { return callout.Host == use.host && callout.Source == use.source }
			loses := c.Base.HasCluster(before.Proxy(), use.host) && !c.Head.HasCluster(after.Proxy(), use.host)
			if !loses || slices.ContainsFunc(c.Head.Callouts().OfFilters(after.Proxy()), isCallout) {
				continue
			}
			if losers[use] == nil {
				losers[use] = sets.New[string]()
				order = append(order, use)
			}
			losers[use].Insert(workloadName(after))
		}
	}
	for _, use := range order {
		c.warn(use.source, fmt.Sprintf("Its settings name %s, and the change removes that host's clusters from %s. Any calls to it will fail.",
			use.host, textui.Examples(sets.List(losers[use]), 3)))
	}
}

// extensionIndex has the hosts that each filter and plugin names. Searching their settings is expensive.
type extensionIndex map[proxyClass][]dependency.ExtensionHosts

type proxyClass struct {
	before, after *mesh.View
	kind          mesh.ProxyKind
}

// of returns the hosts of the base that the extensions of a proxy name in the head.
func (x extensionIndex) of(before, after *mesh.Proxy) (uses []extensionHost) {
	class := proxyClass{before.View, after.View, after.Kind}
	if _, isKnown := x[class]; !isKnown {
		x[class] = dependency.NewHosts(before.View).NamedByExtensions(after.View, after.Kind)
	}
	for _, named := range x[class] {
		isInScope := named.Source.Namespace == after.Namespace || named.Source.Namespace == after.View.RootNamespace
		if !isInScope || !scope.Attaches(named.Policy, named.Source.Namespace, after) {
			continue
		}
		for _, host := range named.Hosts {
			uses = append(uses, extensionHost{named.Source, host})
		}
	}
	return uses
}
