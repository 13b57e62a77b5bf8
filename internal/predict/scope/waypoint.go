package scope

import (
	"slices"
	"strconv"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/hostname"
)

// waypointScope is what a waypoint has in addition to a gateway's view of the mesh.
type waypointScope struct {
	services []*Service
	routes   map[string][]*mesh.VirtualService // by host name, with an entry for each of the services
}

// WaypointServices returns the services that are bound to a waypoint, oldest first. exportTo can hide them from the
// waypoint, so Service does not necessarily find them. For an ambient east-west gateway, it returns the exposed services.
// The result is empty for other proxies.
func (s *Scope) WaypointServices() []*Service { return s.waypoint.services }

// IsWaypointFor reports whether one of WaypointServices has the host name.
func (s *Scope) IsWaypointFor(host string) bool {
	_, found := s.waypoint.routes[host]
	return found
}

// WaypointRoutes returns the VirtualServices that a waypoint applies to one of its services, in order (WP-12).
func (s *Scope) WaypointRoutes(host string) []*mesh.VirtualService { return s.waypoint.routes[host] }

// waypointNames lists the Gateways that a waypoint proxy implements.
func waypointNames(p *mesh.Proxy) string {
	var names []string
	for _, w := range p.Waypoints() {
		names = append(names, w.Namespace+"/"+w.Name)
	}
	return strings.Join(names, ", ")
}

// scopeWaypoint finds a waypoint's services and routes, and limits its outbound clusters.
func (s *Scoper) scopeWaypoint(made *Scope, p *mesh.Proxy) {
	var visible []*mesh.VirtualService
	if len(made.Named) > 0 { // TRAP-3
		visible = made.Named[0].VirtualServices
	} else {
		visible = s.GatewayVirtualServices(p.Namespace, meshGateway)
	}
	bound := p.WaypointServices()
	if p.IsAmbientGateway() {
		bound = s.view.ExposedServices()
	}
	if !s.explains {
		visible = inNamespacesOf(visible, p, bound)
	}
	made.waypoint.routes = make(map[string][]*mesh.VirtualService, len(bound))
	for _, svc := range bound {
		because := s.rec.Included(s.bindingReason(p, svc))
		made.waypoint.services = append(made.waypoint.services, &Service{Service: svc, Ports: svc.Ports, Because: because})
		made.waypoint.routes[svc.Host] = s.waypointRoutes(visible, p.Namespace, svc)
	}
	made.Services = s.waypointDestinations(made, p)
}

func inNamespacesOf(all []*mesh.VirtualService, p *mesh.Proxy, services []*mesh.Service) (out []*mesh.VirtualService) {
	namespaces := map[string]bool{p.Namespace: true}
	for _, svc := range services {
		namespaces[svc.Namespace] = true
	}
	for _, vs := range all {
		if namespaces[vs.Namespace] {
			out = append(out, vs)
		}
	}
	return out
}

func (s *Scoper) bindingReason(p *mesh.Proxy, svc *mesh.Service) result.Reason {
	if p.IsAmbientGateway() {
		return s.exposureReason(svc)
	}
	binding := s.view.ServiceWaypoint(svc)
	rule, label, waypoint := "WP-2", "istio.io/use-waypoint", binding.Waypoint
	if binding.Canary != nil && !slices.Contains(p.Waypoints(), waypoint) {
		rule, label, waypoint = "WP-4", "istio.io/use-waypoint-canary", binding.Canary
	}
	return result.Reason{Rule: rule, Word: "use-waypoint", Object: binding.DeclaredBy.Ref(), Field: "metadata.labels[" + label + "]",
		Text: "label " + label + " binds the service to waypoint " + waypoint.Namespace + "/" + waypoint.Name}
}

// exposureReason explains why an ambient east-west gateway forwards tunnels to a service.
func (s *Scoper) exposureReason(svc *mesh.Service) result.Reason {
	reason := result.Reason{Rule: "AMC-11", Word: "global-service", Object: svc.Ref, Text: "a global Service uses this waypoint"}
	if definitions := s.view.GlobalDefinitions(svc); len(definitions) > 0 {
		cause := s.view.ScopeCause(definitions[0])
		reason.Object = cause.Object
		reason.Field = cause.Field
		reason.Text = cause.Text
	}
	return reason
}

func (s *Scoper) waypointRoutes(visible []*mesh.VirtualService, waypointNamespace string, svc *mesh.Service) (out []*mesh.VirtualService) {
	for _, vs := range visible {
		switch {
		case !slices.ContainsFunc(vs.Spec.GetHosts(), func(host string) bool { return hostname.Overlap(host, svc.Host) }):
		case vs.Namespace == waypointNamespace || vs.Namespace == svc.Namespace:
			out = append(out, vs)
		default:
			s.rec.Excluded(svc.Host, result.Reason{Rule: "WP-12", Word: "waypoint-route", Object: vs.Ref(), Field: "metadata.namespace",
				Text: "a waypoint applies only routes from its own namespace (" + waypointNamespace + ") and the service's namespace (" +
					svc.Namespace + "), not from " + vs.Namespace})
		}
	}
	return out
}

// waypointDestinations returns the visible services for which a waypoint has outbound clusters
// (WP-9; Istio pilot/pkg/networking/core/waypoint.go).
func (s *Scoper) waypointDestinations(made *Scope, p *mesh.Proxy) []*Service {
	w := &wanted{map[string]result.Reason{}, map[mesh.HostNamespace]result.Reason{}}
	for _, svc := range made.waypoint.services {
		for _, vs := range s.meshRoutesWithHost(svc.Host) {
			for _, d := range s.virtualServices.destinationsOf(vs, "") {
				w.plain(d.host, result.Reason{Rule: "WP-9", Word: "virtualservice-destination", Object: d.by, Field: d.field,
					Text: refName(d.by) + " routes requests for " + svc.Host + " (a service that uses the waypoint) to this service"})
			}
		}
	}
	for _, svc := range made.waypoint.services {
		if !svc.External {
			delete(w.hosts, svc.Host)
		}
	}
	for i, provider := range s.view.Config.GetExtensionProviders() {
		s.wantProvider(w, i, provider)
	}
	s.wantJWKS(w, p)
	if s.view.Behaviours.HBONE.ServiceJWKS {
		s.wantJWKS(w, p, made.waypoint.services...)
	}
	if s.view.Behaviours.GatewayExtras {
		s.wantReferenced(w, p)
	}
	return s.keepWanted(w, made.Visible, func(svc *Service) {
		if !made.IsWaypointFor(svc.Host) {
			s.rec.Excluded(svc.Host, result.Reason{Rule: "WP-9", Word: "waypoint-destination",
				Text: "the waypoint has no cluster for this service. A waypoint receives clusters only for the services that use the waypoint and " +
					"for the destinations of its routes. Routes with wildcard hosts add no clusters"})
		}
	})
}

// meshRoutesWithHost returns the mesh VirtualServices that list exactly this host, regardless of exportTo.
func (s *Scoper) meshRoutesWithHost(host string) []*mesh.VirtualService {
	index := s.virtualServices
	if index.byHost == nil && s.view.Flags.AmbientWaypoints {
		index.byHost = map[string][]*mesh.VirtualService{}
		for _, vs := range index.all[meshGateway] {
			for _, listed := range vs.Spec.GetHosts() {
				index.byHost[listed] = append(index.byHost[listed], vs)
			}
		}
	}
	return index.byHost[host]
}

// waypointTies reports the services that share a host name and a waypoint, because istiod picks one at random (WP-5).
func (s *Scoper) waypointTies() (out []result.Gap) {
	if s.view.Ambient == nil {
		return nil
	}
	type binding struct {
		waypoint *mesh.Waypoint
		host     string
	}
	oldest := map[binding]*mesh.Service{}
	for _, svc := range s.view.Ambient.Services {
		if !s.visible.contested[svc.Host] {
			continue
		}
		bound := s.view.ServiceWaypoint(svc)
		for _, w := range []*mesh.Waypoint{bound.Waypoint, bound.Canary} {
			if first := oldest[binding{w, svc.Host}]; first == nil {
				oldest[binding{w, svc.Host}] = svc
			} else if w != nil {
				out = append(out, result.Gap{Kind: result.Assumed, Object: svc.Ref, All: true,
					Text: "this resource defines host " + strconv.Quote(svc.Host) + " for waypoint " + w.Namespace + "/" + w.Name +
						", and so does " + refName(first.Ref) +
						". istiod picks one of the two resources at random. The prediction uses " + refName(first.Ref)})
			}
		}
	}
	return out
}
