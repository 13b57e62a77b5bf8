package change

import (
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// skipSameUnmodeledBackend ignores a request that reaches a gateway in another way, and then takes the same route to a backend
// such as an InferencePool. That backend has no host, so the summaries name the previous hop instead.
func (*classifier) skipSameUnmodeledBackend(v *verdict) {
	if v.category == rerouted && v.lostProtection == "" && takesSameUnmodeledRoute(v.Before.Worst, v.After.Worst) {
		v.category = ignored
	}
}

// takesSameUnmodeledRoute reports whether the earlier path ends at a route whose backend is not modeled, and the later one takes it.
// An edit of that route or of its backend is reported as a resource with an unknown effect.
func takesSameUnmodeledRoute(before, after *dataplane.Path) bool {
	route := unmodeledRouteOf(before)
	if route == (proxyRoute{}) {
		return false
	}
	for step := range after.Proxies() {
		if taken := step.Envoy.At(calls.Route); taken != nil && route == (proxyRoute{workloadName(step.Flow.At), taken.Name}) {
			return true
		}
	}
	return false
}

type proxyRoute struct{ workload, route string }

// unmodeledRouteOf returns the route at which a path ends because its backend is not modeled, or zero.
func unmodeledRouteOf(p *dataplane.Path) proxyRoute {
	last := p.Last()
	if last.Envoy == nil || last.Envoy.Outcome.Cluster != envoy.UnknownService || p.Outcome.Disposition() != dataplane.Unknown {
		return proxyRoute{}
	}
	route := last.Envoy.At(calls.Route)
	if route == nil { // a connection without HTTP
		return proxyRoute{}
	}
	return proxyRoute{workloadName(last.Flow.At), route.Name}
}
