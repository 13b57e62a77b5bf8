package scope

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
)

// Common is the default scope of a namespace without resources of its own. Every other default scope is this one with Overrides.
type Common struct {
	imported *imported
	rules    map[string]foundRules
	// routesFor has the public VirtualServices that treat a namespace differently from all others.
	routesFor map[string][]*mesh.VirtualService
	routesTo  map[string][]*mesh.VirtualService // the public VirtualServices, by destination host
}

// Common is not nil if other namespaces' scopes may be like this one.
func (s *Scope) Common() *Common {
	if own := s.Overrides(); len(own.Hosts)+len(own.Routes) == 0 {
		return own.Common
	}
	return nil
}

// anyNamespace is not a valid name, so it has no DestinationRules and no exportTo lists it.
const anyNamespace = "?"

func (s *Scoper) commonFor(from source) *Common {
	if known := s.commons[from]; known != nil {
		return known
	}
	in := s.importFor(from, nil, anyNamespace)
	c := &Common{
		imported: in, rules: s.selectRules(anyNamespace, in.services),
		routesFor: map[string][]*mesh.VirtualService{}, routesTo: map[string][]*mesh.VirtualService{},
	}
	for _, e := range in.egress {
		for _, vs := range e.VirtualServices {
			for _, ns := range specialNamespaces(vs) {
				c.routesFor[ns] = append(c.routesFor[ns], vs)
			}
			for _, d := range s.virtualServices.destinationsOf(vs, "") {
				c.routesTo[d.host] = append(c.routesTo[d.host], vs)
			}
		}
	}
	s.commons[from] = c
	return c
}

// specialNamespaces returns the namespaces whose proxies can get other routes from a VirtualService than all others.
func specialNamespaces(vs *mesh.VirtualService) (namespaces []string) {
	add := func(ns string) {
		if ns != "" && !slices.Contains(namespaces, ns) {
			namespaces = append(namespaces, ns)
		}
	}
	if gatewayAPIRoute(vs) {
		add(vs.Namespace)
	}
	for _, route := range vs.Spec.GetHttp() {
		for _, m := range route.GetMatch() {
			add(m.GetSourceNamespace())
		}
	}
	for _, route := range vs.Spec.GetTls() {
		for _, m := range route.GetMatch() {
			add(m.GetSourceNamespace())
		}
	}
	for _, route := range vs.Spec.GetTcp() {
		for _, m := range route.GetMatch() {
			add(m.GetSourceNamespace())
		}
	}
	return namespaces
}
