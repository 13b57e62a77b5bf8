package route

import (
	"maps"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/resource/hostname"
)

// commonIndex finds the VirtualServices and services of the common scope by lowercase host.
type commonIndex struct {
	listener                          *listenerIndex
	byHost, byWildcard, byDestination map[string][]*mesh.VirtualService
	services                          map[string][]*mesh.Service // of all namespaces; filled on first use
}

func (b *Builder) commonIndexOf(s *scope.Scope) *commonIndex {
	if b.routes.common != nil {
		return b.routes.common
	}
	x := &commonIndex{
		listener: indexListener(s.WithoutOverrides().Egress[0]), byHost: map[string][]*mesh.VirtualService{},
		byWildcard: map[string][]*mesh.VirtualService{}, byDestination: map[string][]*mesh.VirtualService{},
	}
	for _, vs := range x.listener.VirtualServices {
		for _, host := range vs.Spec.GetHosts() {
			index := x.byHost
			if hostname.IsWildcard(host) {
				index = x.byWildcard
			}
			host = strings.ToLower(host)
			index[host] = append(index[host], vs)
		}
		for _, host := range httpDestinations(vs) {
			x.byDestination[host] = append(x.byDestination[host], vs)
		}
	}
	b.routes.common = x
	return x
}

func (x *commonIndex) indexServices(view *mesh.View) {
	if x.services != nil {
		return
	}
	x.services = make(map[string][]*mesh.Service, len(view.Services))
	for _, svc := range view.Services {
		host := strings.ToLower(svc.Host)
		x.services[host] = append(x.services[host], svc)
	}
}

// httpDestinations returns the lowercase hosts to which a VirtualService routes or mirrors requests.
func httpDestinations(vs *mesh.VirtualService) (hosts []string) {
	for _, http := range vs.Spec.GetHttp() {
		for _, weighted := range http.GetRoute() {
			hosts = append(hosts, strings.ToLower(weighted.GetDestination().GetHost()))
		}
		for _, mirror := range mirrorDestinations(http) {
			hosts = append(hosts, strings.ToLower(mirror.GetHost()))
		}
	}
	return hosts
}

// ownHosts are the hosts whose virtual hosts can differ from the common ones in more than their short names. They include
// all hosts of each VirtualService that has one of them, so they can be built without the other hosts.
type ownHosts struct {
	hosts    hostSet
	routes   map[*mesh.VirtualService]bool
	listener *listenerIndex // has only those hosts and routes, and the routes' destinations

	common   *commonIndex
	complete *scope.EgressListener
}

func (b *Builder) findOwnHosts(s *scope.Scope) *ownHosts {
	own := &ownHosts{hosts: hostSet{}, routes: map[*mesh.VirtualService]bool{}, common: b.commonIndexOf(s), complete: s.Egress[0]}
	overrides := s.Overrides()
	changed := overrides.Services
	if overrides.Hashing {
		changed = overrides.Hosts
	}
	for _, host := range changed {
		own.addHost(host)
		own.addRoutes(own.common.byDestination[strings.ToLower(host)])
	}
	own.addRoutes(overrides.Routes)
	if len(own.hosts) > 0 {
		own.common.indexServices(b.View)
		own.listener = indexListener(own.reducedListener())
	}
	return own
}

func (o *ownHosts) addHost(host string) {
	host = strings.ToLower(host)
	if o.hosts[host] {
		return
	}
	o.hosts[host] = true
	o.addRoutes(o.common.byHost[host])
	for wildcard, routes := range o.common.byWildcard {
		if hostname.Overlap(host, wildcard) {
			o.addRoutes(routes)
		}
	}
}

func (o *ownHosts) addRoutes(routes []*mesh.VirtualService) {
	for _, vs := range routes {
		if o.routes[vs] {
			continue
		}
		o.routes[vs] = true
		for _, host := range vs.Spec.GetHosts() {
			o.addHost(host)
			if hostname.IsWildcard(host) {
				o.addServicesUnder(strings.ToLower(host))
			}
		}
	}
}

func (o *ownHosts) addServicesUnder(wildcard string) {
	for _, svc := range o.complete.Services {
		if hostname.Overlap(strings.ToLower(svc.Host), wildcard) {
			o.addHost(svc.Host)
		}
	}
}

func (o *ownHosts) reducedListener() *scope.EgressListener {
	reduced := &scope.EgressListener{}
	needed := maps.Clone(o.hosts)
	for _, vs := range o.complete.VirtualServices {
		if !o.routes[vs] {
			continue
		}
		reduced.VirtualServices = append(reduced.VirtualServices, vs)
		for _, host := range httpDestinations(vs) {
			needed[host] = true
		}
	}
	services := map[*mesh.Service]bool{}
	for host := range needed {
		for _, svc := range o.common.services[host] {
			services[svc] = true
		}
	}
	for _, svc := range o.complete.Services {
		if services[svc.Service] {
			reduced.Services = append(reduced.Services, svc)
		}
	}
	return reduced
}
