package sidecaronly

import (
	"slices"

	"google.golang.org/protobuf/proto"
	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
)

// sourceMatch is what the matches of HTTP, TCP and TLS routes have in common.
type sourceMatch interface {
	GetSourceLabels() map[string]string
	GetSourceNamespace() string
	GetGateways() []string
}

// matchesClient reports whether a sidecar receives a route, and whether that depends on the sidecar's labels or namespace.
func matchesClient[M sourceMatch](matches []M, sidecar *mesh.Proxy) (applies, selects bool) {
	for _, m := range matches {
		forMesh := len(m.GetGateways()) == 0 || slices.Contains(m.GetGateways(), "mesh")
		inNamespace := m.GetSourceNamespace() == "" || m.GetSourceNamespace() == sidecar.Namespace
		if forMesh && inNamespace && sidecar.Labels.Include(m.GetSourceLabels()) {
			applies = true
			selects = selects || len(m.GetSourceLabels()) > 0 || m.GetSourceNamespace() != ""
		}
	}
	return applies || len(matches) == 0, selects
}

// routeEffect reports whether routes do more for a sidecar than to forward all its requests to their host.
func routeEffect(spec *networking.VirtualService, svc *mesh.Service, sidecar *mesh.Proxy) (changes, selectsClient bool) {
	note := func(applies, selects, isPlain bool) {
		changes = changes || applies && (selects || !isPlain)
		selectsClient = selectsClient || selects
	}
	for _, route := range spec.GetHttp() {
		applies, selects := matchesClient(route.GetMatch(), sidecar)
		note(applies, selects, isPlainHTTP(route, svc))
	}
	for _, route := range spec.GetTcp() {
		applies, selects := matchesClient(route.GetMatch(), sidecar)
		note(applies, selects, leadsOnlyTo(route.GetRoute(), svc))
	}
	for _, route := range spec.GetTls() {
		applies, selects := matchesClient(route.GetMatch(), sidecar)
		note(applies, selects, leadsOnlyTo(route.GetRoute(), svc))
	}
	return changes, selectsClient
}

// OnlyForwards reports whether HTTP routes send the requests of all clients unchanged to their host, which is a Service.
func OnlyForwards(spec *networking.VirtualService, svc *mesh.Service) bool {
	hasEffect := func(route *networking.HTTPRoute) bool { return !isPlainHTTP(route, svc) }
	return svc.Kubernetes && len(spec.GetTcp())+len(spec.GetTls()) == 0 && !slices.ContainsFunc(spec.GetHttp(), hasEffect)
}

// isPlainHTTP is false for a route with a condition, because the other requests may get 404.
func isPlainHTTP(route *networking.HTTPRoute, svc *mesh.Service) bool {
	bare := &networking.HTTPRoute{Name: route.GetName(), Route: route.GetRoute()}
	for _, m := range route.GetMatch() {
		if m.GetUri().GetPrefix() == "/" {
			bare.Match = append(bare.Match, &networking.HTTPMatchRequest{Name: m.GetName(), Uri: m.GetUri()})
		}
	}
	return leadsOnlyTo(route.GetRoute(), svc) && route.GetRoute()[0].GetHeaders() == nil && proto.Equal(route, bare)
}

func leadsOnlyTo[D interface {
	GetDestination() *networking.Destination
}](destinations []D, svc *mesh.Service) bool {
	if len(destinations) != 1 {
		return false
	}
	to := destinations[0].GetDestination()
	keepsPort := to.GetPort() == nil || len(svc.Ports) == 1
	return to.GetHost() == svc.Host && to.GetSubset() == "" && keepsPort
}

// NeedsEnvoy reports whether a policy has settings that ztunnel lacks. ztunnel uses Istio's mutual TLS on its own.
func NeedsEnvoy(policy *networking.TrafficPolicy) bool {
	originates := func(tls *networking.ClientTLSSettings) bool {
		return tls.GetMode() == networking.ClientTLSSettings_SIMPLE || tls.GetMode() == networking.ClientTLSSettings_MUTUAL
	}
	for _, port := range policy.GetPortLevelSettings() {
		if port.GetLoadBalancer() != nil || port.GetConnectionPool() != nil || port.GetOutlierDetection() != nil || originates(port.GetTls()) {
			return true
		}
	}
	return policy.GetLoadBalancer() != nil || policy.GetConnectionPool() != nil || policy.GetOutlierDetection() != nil ||
		originates(policy.GetTls())
}
