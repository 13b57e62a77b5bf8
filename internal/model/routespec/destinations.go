package routespec

import networking "istio.io/api/networking/v1alpha3"

// Destinations lists the destinations and mirrors of all routes.
func Destinations(spec *networking.VirtualService) (all []*networking.Destination) {
	for _, route := range spec.GetHttp() {
		if all = appendDestinations(appendDestinations(all, route.GetRoute()), route.GetMirrors()); route.GetMirror() != nil {
			all = append(all, route.GetMirror())
		}
	}
	for _, route := range spec.GetTcp() {
		all = appendDestinations(all, route.GetRoute())
	}
	for _, route := range spec.GetTls() {
		all = appendDestinations(all, route.GetRoute())
	}
	return all
}

type target interface {
	GetDestination() *networking.Destination
}

func appendDestinations[T target](all []*networking.Destination, targets []T) []*networking.Destination {
	for _, t := range targets {
		all = append(all, t.GetDestination())
	}
	return all
}

// RoutesConnections reports whether a VirtualService has TCP or TLS routes, which become filter chains of listeners.
func RoutesConnections(spec *networking.VirtualService) bool {
	return len(spec.GetTcp())+len(spec.GetTls()) > 0
}
