package diff

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// pushRules are the version differences and feature flags that affect an istiod's pushes.
type pushRules struct {
	mesh.PushBehaviors
	filtersGatewayClusters   bool
	proxiesFetchJWKS         bool
	authorizesRoutes         bool
	skipsHiddenServices      bool
	tracksUnreadyPods        bool
	routesIngressToWaypoints bool
	hasAmbientIndex          bool
	plane                    *result.ControlPlane
}

// reads reports whether istiod watches the resource of an event, before or after the change.
func (r pushRules) reads(e *event) bool {
	_, isUndiscovered := slices.BinarySearch(r.plane.UndiscoveredNamespaces, e.object.namespace)
	isOfOtherRevision := e.revisions != nil && !slices.Contains(e.revisions, r.plane.Revision)
	return e.object.kind == "ConfigMap" || !isUndiscovered && !isOfOtherRevision // that of the CNI plugin acts through the pods
}

// scopesGateways reports whether istiod checks a gateway's dependencies before it pushes a kind.
func (r pushRules) scopesGateways(kind string) bool {
	if kind == "VirtualService" {
		return r.ScopedGatewayRoutes
	}
	return r.ScopedGateways
}

// everyIstiod reports whether a condition holds for all control planes of the head.
func (c *comparer) everyIstiod(holds func(pushRules) bool) bool {
	planes := c.head.Mesh.ControlPlanes
	for i := len(c.istiodRules); i < len(planes); i++ {
		c.istiodRules = append(c.istiodRules, pushRulesOf(&planes[i]))
	}
	return !slices.ContainsFunc(c.istiodRules, func(rules pushRules) bool { return !holds(rules) })
}

// rulesOf returns how the istiod of a pair's proxies pushes after the change. Pods move to another revision only later, when they restart.
func (c *comparer) rulesOf(p *pair) pushRules {
	if c.pushRules == nil {
		c.pushRules = pushRulesByGroup(c.base.Audit, c.head.Mesh.ControlPlanes)
	}
	return c.pushRules[p.base.ID]
}

func pushRulesByGroup(a *result.Audit, planes []result.ControlPlane) map[string]pushRules {
	type istiod struct{ revision, cluster string }
	byIstiod := map[istiod]pushRules{}
	for i := range planes {
		plane := &planes[i]
		rules := pushRulesOf(plane)
		byIstiod[istiod{plane.Revision, plane.Cluster}] = rules
		byIstiod[istiod{revision: plane.Revision}] = rules // for the proxies of clusters without an istiod
	}
	defaults := pushRulesOf(&result.ControlPlane{})
	byGroup := map[string]pushRules{}
	for i := range a.Groups {
		byGroup[a.Groups[i].ID] = defaults
	}
	for i := range a.Proxies {
		proxy := &a.Proxies[i]
		for _, key := range []istiod{{revision: proxy.Revision}, {proxy.Revision, proxy.Cluster}} {
			if rules, found := byIstiod[key]; found {
				byGroup[proxy.Group] = rules
			}
		}
	}
	return byGroup
}

func pushRulesOf(plane *result.ControlPlane) pushRules {
	version, isKnown := mesh.ParseVersion(plane.Version)
	if !isKnown {
		version, _ = mesh.ParseVersion(snapshot.DefaultVersion)
	}
	behaviors := mesh.BehavioursOf(version)
	rules := pushRules{PushBehaviors: behaviors.Push, skipsHiddenServices: behaviors.HiddenWithoutEndpoints, plane: plane}
	flags := mesh.FlagsOf(version, plane.Flags)
	rules.tracksUnreadyPods = behaviors.WorkloadHealth && (flags.SendUnhealthyEndpoints || flags.AutoSendUnhealthyEndpoints)
	rules.filtersGatewayClusters = flags.FilterGatewayClusterConfig
	rules.routesIngressToWaypoints = flags.IngressWaypointRouting
	rules.hasAmbientIndex = flags.Ambient
	rules.authorizesRoutes = flags.HTTPRouteAuth
	rules.proxiesFetchJWKS = slices.Contains([]string{"hybrid", "true", "envoy"}, flags.RemoteJWKS)
	rules.GatewayRoutesSkipClusters = rules.GatewayRoutesSkipClusters && !rules.filtersGatewayClusters
	return rules
}
