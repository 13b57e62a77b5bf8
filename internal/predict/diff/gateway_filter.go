package diff

import (
	"slices"
	"strconv"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// gatewayFilter has the inputs that turn PILOT_FILTER_GATEWAY_CLUSTER_CONFIG on or off.
type gatewayFilter struct {
	inputs map[result.ChangeKind][]int // by what happens to the clusters that no route uses
	hosts  map[*result.Scope]map[string]bool
}

func filtersGatewayClusters(plane *result.ControlPlane) bool {
	isOn, _ := strconv.ParseBool(plane.Flags["PILOT_FILTER_GATEWAY_CLUSTER_CONFIG"]) // the flag is off if it is unset or invalid
	return isOn
}

// note records the input that has the flags of a control plane.
func (g *gatewayFilter) note(was, is *result.ControlPlane, input int) {
	if filtersGatewayClusters(was) == filtersGatewayClusters(is) {
		return
	}
	if g.inputs == nil {
		g.inputs = map[result.ChangeKind][]int{}
		g.hosts = map[*result.Scope]map[string]bool{}
	}
	kind := result.Gained
	if filtersGatewayClusters(is) {
		kind = result.Lost
	}
	g.inputs[kind] = append(g.inputs[kind], input)
}

func (g *gatewayFilter) hasCluster(v groupView, host string) bool {
	if g.hosts[v.scope] == nil {
		g.hosts[v.scope] = map[string]bool{}
		for _, cluster := range *v.shared("cds") {
			g.hosts[v.scope][cluster.Service] = true
		}
	}
	return g.hosts[v.scope][host]
}

// gatewayFilterCauses returns the flag if a gateway loses or gains all clusters of a service that both meshes have.
// No xDS resource names the flag, so other evidence would blame any edit that concerns the gateway or the service.
func (c *comparer) gatewayFilterCauses(x *pairView, f *found) []int {
	flags := c.inputs.gatewayFilter.inputs[f.Kind]
	if len(flags) == 0 || f.Type != "cds" && f.Type != "eds" {
		return nil
	}
	filtered := x.head
	if f.Kind == result.Gained {
		filtered = x.base
	}
	isInBothMeshes := len(c.base.services[f.Service]) > 0 && len(c.head.services[f.Service]) > 0
	if !isInBothMeshes || c.inputs.gatewayFilter.hasCluster(filtered, f.Service) || !c.isRouter(x) {
		return nil
	}
	causes := slices.Concat(flags, c.changed(c.routeEvidence(x, f)))
	slices.Sort(causes)
	return slices.Compact(causes)
}
