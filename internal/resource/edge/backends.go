package edge

import (
	"slices"
	"strings"
)

// Kinds of the keys that another vendor's route adds to snapshot.Snapshot.Elsewhere.
const (
	// ForeignRoute is the kind of a key whose name is a host that a controller other than Istio serves.
	// A key with a namespace names the backend Service of a route without hosts.
	ForeignRoute = "ForeignRoute"
	// ForeignBackend is the kind of a key that may name a backend Service of such a route.
	ForeignBackend = "ForeignBackend"
)

// backendFields name a Service in the routes of Traefik and Contour, OpenShift, F5 NGINX and Emissary, and APISIX.
var backendFields = []string{".services.name", ".to.name", ".alternateBackends.name", ".service", ".serviceName"}

// Backends returns the names of the Services in the spec of another vendor's route. The path of the spec itself is empty.
func Backends(path string, value any) (names []string) {
	switch v := value.(type) {
	case map[string]any:
		for name, field := range v {
			names = append(names, Backends(path+"."+name, field)...)
		}
	case []any:
		for _, item := range v {
			names = append(names, Backends(path, item)...)
		}
	case string:
		if slices.ContainsFunc(backendFields, func(field string) bool { return strings.HasSuffix(path, field) }) {
			address := v[strings.LastIndexByte(v, '/')+1:] // Emissary accepts a URL
			names = append(names, address[:strings.IndexAny(address+":", ".:")])
		}
	}
	return names
}
