package cluster

import (
	"slices"
	"strconv"

	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
)

// ForDestination is the cluster that a destination leads to (RDS-12). svc
// is what is known of its host; port is used when neither the destination nor
// svc tells one.
func ForDestination(d *networking.Destination, svc *scope.Service, port int, portFixed bool) string {
	host := d.GetHost()
	if host == "" {
		return envoy.UnknownService
	}
	if svc != nil && svc.ExternalName != "" {
		host = svc.ExternalName
	}
	switch {
	case d.GetPort() != nil:
		port = int(d.GetPort().GetNumber())
	case svc != nil && !portFixed && len(svc.Ports) == 1:
		port = svc.Ports[0].Number
	}
	return "outbound|" + strconv.Itoa(port) + "|" + d.GetSubset() + "|" + host
}

// tcpPort finds a port by number, skipping a UDP port with the same number. It returns nil if svc is nil.
func tcpPort(svc *scope.Service, number int) *mesh.Port {
	if svc == nil {
		return nil
	}
	if i := slices.IndexFunc(svc.Ports, func(p mesh.Port) bool { return p.Number == number && p.Protocol != mesh.UDP }); i >= 0 {
		return &svc.Ports[i]
	}
	return nil
}
