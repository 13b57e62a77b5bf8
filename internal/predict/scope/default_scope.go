package scope

import (
	"maps"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
)

// defaultImports derives the default scope of a namespace from the common one. istiod chooses the services of each
// host independently of all other hosts, so only the hosts that can differ are imported again.
func (s *Scoper) defaultImports(from source, ns string) *imports {
	common := s.commonFor(from)
	in := &imports{imported: common.imported, overrides: Overrides{Common: common}}
	var routes []*mesh.VirtualService
	if from != fromVisible {
		x, key := s.virtualServices, boundTo{ns, meshGateway}
		in.overrides.Routes = slices.Concat(x.private[key], x.exported[key], common.routesFor[ns])
		routes = x.ordered(ns, meshGateway, x.public[meshGateway], ownFirstForSidecars(s.view))
	}
	if hosts := s.hostsThatMayDiffer(ns, in.overrides.Routes); len(hosts) > 0 {
		own := s.importHosts(from, ns, hosts, in.overrides.routesTo(hosts, routes))
		in.imported = common.imported.with(own, s.visible)
		in.overrides.Services = slices.Sorted(maps.Keys(own.byHost))
	}
	if from != fromVisible && len(in.overrides.Services)+len(in.overrides.Routes) > 0 {
		in.imported = new(*in.imported)
		in.egress = []*EgressListener{{Services: in.listed, VirtualServices: routes}}
	}
	s.overrideRules(in, ns)
	return in
}

// hostsThatMayDiffer returns the hosts for which a namespace can import other services than the common scope.
func (s *Scoper) hostsThatMayDiffer(ns string, ownRoutes []*mesh.VirtualService) map[string]bool {
	hosts := map[string]bool{}
	for _, svc := range s.visible.exported[ns] {
		hosts[svc.Host] = true
	}
	for _, svc := range s.visible.byNamespace[ns] { // it prefers its own services, and routes import even the hidden ones
		if s.visible.contested[svc.Host] || !s.visible.isPublic[svc.Index] {
			hosts[svc.Host] = true
		}
	}
	for _, vs := range ownRoutes {
		for _, d := range s.virtualServices.destinationsOf(vs, "") {
			if s.visible.contested[d.host] {
				hosts[d.host] = true
			}
		}
	}
	for _, svc := range s.visible.onlyByRoute {
		if s.visible.visible(svc, ns) {
			hosts[svc.Host] = true
		}
	}
	return hosts
}

// routesTo returns those of a namespace's VirtualServices that can lead to some hosts, in the same order.
func (o *Overrides) routesTo(hosts map[string]bool, all []*mesh.VirtualService) (routes []*mesh.VirtualService) {
	wanted := map[*mesh.VirtualService]bool{}
	for _, vs := range o.Routes {
		wanted[vs] = true
	}
	for host := range hosts {
		for _, vs := range o.Common.routesTo[host] {
			wanted[vs] = true
		}
	}
	for _, vs := range all {
		if wanted[vs] {
			routes = append(routes, vs)
		}
	}
	return routes
}

// importHosts is like importFor without a Sidecar, but omits all other hosts.
func (s *Scoper) importHosts(from source, ns string, hosts map[string]bool, routes []*mesh.VirtualService) *imported {
	var public []*mesh.Service
	for host := range hosts {
		for _, svc := range s.view.ServicesByHost(host) {
			if s.visible.isPublic[svc.Index] {
				public = append(public, svc)
			}
		}
	}
	slices.SortFunc(public, func(x, y *mesh.Service) int { return x.Index - y.Index })
	b := &importer{Scoper: s, from: from, ns: ns, only: hosts, position: map[string]int{}}
	return b.importAll(slices.Concat(s.visible.exported[ns], public), routes)
}

// importAll imports services without a Sidecar.
func (b *importer) importAll(visible []*mesh.Service, routes []*mesh.VirtualService) *imported {
	l := &EgressListener{VirtualServices: routes}
	because := b.hostReasons(l)
	for _, svc := range visible {
		l.Services = append(l.Services, b.plain(svc, because(svc, 0)))
	}
	var egress []*EgressListener
	if b.from != fromVisible {
		l.Services = b.oneNamespace(l, l.Services)
		egress = append(egress, l)
	}
	for _, svc := range l.Services {
		b.add(svc)
	}
	b.pullIn(l)
	out := b.finish(egress)
	out.listed = l.Services
	return out
}

// with returns the services of a common scope, in which those of own replace the ones with the same hosts.
// The result has no egress listener unless own is empty.
func (in *imported) with(own *imported, v *visibility) *imported {
	if len(own.services) == 0 {
		return in
	}
	// The services that are not public come first, and those that only a route imports come last (VIS-2, SC-16).
	listedRank := func(svc *Service) int {
		if v.isPublic[svc.Index] {
			return svc.Index
		}
		return -1
	}
	ranks := map[string]int{}
	for _, svc := range slices.Backward(own.listed) {
		ranks[svc.Host] = listedRank(svc)
	}
	hostRank := func(svc *Service) int {
		if own.byHost[svc.Host] == nil {
			return in.firstIndex(svc.Host, v)
		}
		if rank, isListed := ranks[svc.Host]; isListed {
			return rank
		}
		return len(v.isPublic)
	}
	replaces := slices.ContainsFunc(own.services, func(svc *Service) bool { return in.byHost[svc.Host] != nil })
	merge := func(common, added []*Service, rank func(*Service) int) []*Service {
		if replaces {
			common = slices.DeleteFunc(slices.Clone(common), func(svc *Service) bool { return own.byHost[svc.Host] != nil })
		}
		return xdslist.Splice(common, nil, added, func(x, y *Service) int { return rank(x) - rank(y) })
	}
	out := &imported{
		common: in, byHost: own.byHost, listed: merge(in.listed, own.listed, listedRank),
		nodeDependent: in.nodeDependent || own.nodeDependent, localityDependent: in.localityDependent || own.localityDependent,
	}
	out.services = out.listed
	listsEachHostOnce := slices.Equal(in.listed, in.services) && slices.Equal(own.listed, own.services)
	if !listsEachHostOnce {
		out.services = merge(in.services, own.services, hostRank)
	}
	if replaces {
		out.findDependence()
	}
	return out
}

// firstIndex returns the lowest Index among the services of a host that a common scope lists.
func (in *imported) firstIndex(host string, v *visibility) int {
	first := len(v.isPublic)
	for _, svc := range v.view.ServicesByHost(host) {
		_, isListed := slices.BinarySearchFunc(in.listed, svc.Index, func(x *Service, index int) int { return x.Index - index })
		if isListed {
			first = min(first, svc.Index)
		}
	}
	return first
}

// service returns nil if no service has the host.
func (in *imported) service(host string) *Service {
	svc := in.byHost[host]
	if svc == nil && in.common != nil {
		return in.common.byHost[host]
	}
	return svc
}
