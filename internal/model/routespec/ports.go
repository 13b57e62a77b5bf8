package routespec

import (
	"strconv"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
)

// ServesPort reports whether services have the names of a virtual host, and whether one of them has the port of its route configuration.
// istiod adds a virtual host for each VirtualService to a sidecar's routes for port 80, even if the service lacks that port.
// No client uses such a virtual host. Both results are true for other resources, such as a gateway's routes.
func ServesPort(views []*mesh.View, virtualHost *result.Part, routeConfiguration string) (hasService, hasPort bool) {
	port, err := strconv.Atoi(routeConfiguration)
	if err != nil {
		return true, true
	}
	for _, host := range append([]string{virtualHost.Service}, virtualHost.Domains...) {
		for _, view := range views {
			for _, service := range view.ServicesByHost(host) {
				if service.Port(port) != nil {
					return true, true
				}
				hasService = true
			}
		}
	}
	return hasService, false
}
