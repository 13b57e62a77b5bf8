package calls

import (
	"cmp"
	"maps"
	"slices"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	endpointv3 "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"
)

// Envoy's defaults, in percent.
const (
	defaultOverprovisioning = 140
	defaultPanicThreshold   = 50
)

// activeEndpoints returns the endpoints that receive traffic. A priority level is used only if the levels before it are not
// healthy enough. If all levels together are not, each level below the panic threshold also uses its unhealthy endpoints
// (Envoy docs: priority levels, panic threshold).
func activeEndpoints(c *clusterv3.Cluster, policy *endpointv3.ClusterLoadAssignment_Policy, levels map[uint32][]Endpoint) []Endpoint {
	threshold := float64(defaultPanicThreshold)
	if configured := c.GetCommonLbConfig().GetHealthyPanicThreshold(); configured != nil {
		threshold = configured.GetValue()
	}
	factor := float64(cmp.Or(policy.GetOverprovisioningFactor().GetValue(), defaultOverprovisioning))
	var normal, degraded, all []Endpoint
	capacity, allPanic := 0.0, true
	for _, priority := range slices.Sorted(maps.Keys(levels)) {
		level := levels[priority]
		healthy := slices.Clip(level)
		if slices.ContainsFunc(level, unhealthy) {
			healthy = slices.DeleteFunc(slices.Clone(level), unhealthy)
		}
		share := float64(len(healthy)) / float64(len(level))
		if normal == nil && len(healthy) > 0 {
			normal = healthy
		} else {
			normal = append(normal, healthy...)
		}
		if capacity += factor * share; capacity >= 100 {
			return normal
		}
		all = append(all, level...)
		if 100*share >= threshold {
			degraded, allPanic = append(degraded, healthy...), false
		} else if share > 0 {
			degraded = append(degraded, level...)
		}
	}
	if allPanic {
		return all
	}
	return degraded
}

// Standby returns the healthy endpoints that receive traffic only when those of a higher priority fail.
func (u *Upstream) Standby() []Endpoint { return u.standby }

// standbyEndpoints returns the healthy endpoints of the priority levels after the last active one.
func standbyEndpoints(levels map[uint32][]Endpoint, active []Endpoint) (standby []Endpoint) {
	if len(levels) < 2 || len(active) == 0 {
		return nil
	}
	passed, last := false, active[len(active)-1].Message
	for _, priority := range slices.Sorted(maps.Keys(levels)) {
		if passed {
			standby = append(standby, levels[priority]...)
		}
		passed = passed || slices.ContainsFunc(levels[priority], func(e Endpoint) bool { return e.Message == last })
	}
	return slices.DeleteFunc(standby, unhealthy)
}

func unhealthy(e Endpoint) bool {
	h := e.Message.GetHealthStatus()
	return h != corev3.HealthStatus_HEALTHY && h != corev3.HealthStatus_UNKNOWN && h != corev3.HealthStatus_DEGRADED
}
