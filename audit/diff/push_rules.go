package diff

import (
	"strconv"

	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/audit/snapshot"
)

// rulesOf returns how the istiod of a pair's proxies pushes after the change.
func (c *comparer) rulesOf(p *pair) mesh.PushBehaviors {
	if c.pushRules == nil {
		c.pushRules = pushRulesByGroup(c.head.Audit)
	}
	return c.pushRules[p.head.ID]
}

func pushRulesByGroup(a *result.Audit) map[string]mesh.PushBehaviors {
	type istiod struct{ revision, cluster string }
	byIstiod := map[istiod]mesh.PushBehaviors{}
	for i := range a.Mesh.ControlPlanes {
		plane := &a.Mesh.ControlPlanes[i]
		rules := pushRulesOf(plane)
		byIstiod[istiod{plane.Revision, plane.Cluster}] = rules
		byIstiod[istiod{revision: plane.Revision}] = rules // for the proxies of clusters without an istiod
	}
	defaults := pushRulesOf(&result.ControlPlane{})
	byGroup := map[string]mesh.PushBehaviors{}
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

func pushRulesOf(plane *result.ControlPlane) mesh.PushBehaviors {
	version, isKnown := mesh.ParseVersion(plane.Version)
	if !isKnown {
		version, _ = mesh.ParseVersion(snapshot.DefaultVersion)
	}
	rules := mesh.BehavioursOf(version).Push
	isFiltered, _ := strconv.ParseBool(plane.Flags["PILOT_FILTER_GATEWAY_CLUSTER_CONFIG"])
	rules.GatewayRoutesSkipClusters = rules.GatewayRoutesSkipClusters && !isFiltered
	return rules
}
