package dataplane

import (
	"cmp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
)

// Host returns the fully qualified name of a Service.
func (n *Network) Host(svc *Service) string {
	return n.Mesh.Views[0].KubernetesHost(svc.Name, svc.Namespace)
}

// DeclaredPorts returns the TCP ports of a Service with their application protocols. An
// ExternalName Service has the ports of its target, if the target is known.
func (n *Network) DeclaredPorts(svc *Service) (ports []*mesh.Port) {
	add := func(port *mesh.Port) {
		if port.Protocol != mesh.UDP && !slices.ContainsFunc(ports, func(p *mesh.Port) bool { return p.Number == port.Number }) {
			ports = append(ports, port)
		}
	}
	for _, view := range n.Mesh.Views {
		target := view.ServicesByHost(strings.ToLower(strings.TrimSuffix(svc.Spec.ExternalName, ".")))
		for i, registered := range slices.Concat(target, view.ServicesByHost(n.Host(svc))) {
			for j := range registered.Ports {
				if registered.Kubernetes || i < len(target) {
					add(&registered.Ports[j])
				}
			}
		}
	}
	for i := range svc.Spec.Ports { // for a Service that no control plane sees
		if port := &svc.Spec.Ports[i]; svc.Port(int(port.Port)) == port {
			prefix, _, _ := strings.Cut(port.Name, "-")
			add(&mesh.Port{Name: port.Name, Number: int(port.Port), Protocol: mesh.ParseProtocol(*cmp.Or(port.AppProtocol, &prefix))})
		}
	}
	return ports
}
