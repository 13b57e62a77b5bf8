package scope

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/mesh"
)

// Common is what the scopes of namespaces that are alike have in common: the
// same services, egress listeners and DestinationRules, by identity. Scopes
// with the same Common differ in their Keys only.
type Common struct {
	// NamespaceMatters says that some route looks at the namespace of the
	// proxy: sourceNamespace of a match, or semantics of the Gateway API.
	NamespaceMatters bool

	rules map[string]foundRules
	// withOwnRoutes has the namespaces that some HTTP route treats differently from all others.
	withOwnRoutes map[string]bool
}

// HasOwnRoutes reports whether the HTTP routes of a namespace's sidecars can differ from those of other namespaces.
func (c *Common) HasOwnRoutes(namespace string) bool { return c.withOwnRoutes[namespace] }

// Common is not nil if other namespaces' scopes may be like this one.
func (s *Scope) Common() *Common {
	if own := s.Overrides(); len(own.Hosts) == 0 {
		return own.Common
	}
	return nil
}

// anyNamespace is not a valid name, so it has no DestinationRules and no exportTo lists it.
const anyNamespace = "?"

// commonFor returns what is common to the namespaces that import the same and have no DestinationRules of their own.
func (s *Scoper) commonFor(in *imported) *Common {
	known := s.commons[in]
	if known == nil {
		known = &Common{rules: s.selectRules(anyNamespace, in.services), withOwnRoutes: map[string]bool{}}
		for _, e := range in.egress {
			known.NamespaceMatters = known.NamespaceMatters || slices.ContainsFunc(e.VirtualServices, looksAtNamespace)
			known.addSourceNamespaces(e)
		}
		s.commons[in] = known
	}
	return known
}

// addSourceNamespaces records the namespaces that HTTP routes match. Gateway API routes treat only their own namespace
// differently, which has no Common.
func (c *Common) addSourceNamespaces(e *EgressListener) {
	for _, vs := range e.VirtualServices {
		for _, route := range vs.Spec.GetHttp() {
			for _, m := range route.GetMatch() {
				c.withOwnRoutes[m.GetSourceNamespace()] = true
			}
		}
	}
}

// looksAtNamespace reports routes that depend on the namespace of the proxy.
func looksAtNamespace(vs *mesh.VirtualService) bool {
	if vs.Annotations[routeSemanticsAnnotation] != "" {
		return true
	}
	for _, route := range vs.Spec.GetHttp() {
		for _, m := range route.GetMatch() {
			if m.GetSourceNamespace() != "" {
				return true
			}
		}
	}
	for _, route := range vs.Spec.GetTls() {
		for _, m := range route.GetMatch() {
			if m.GetSourceNamespace() != "" {
				return true
			}
		}
	}
	for _, route := range vs.Spec.GetTcp() {
		for _, m := range route.GetMatch() {
			if m.GetSourceNamespace() != "" {
				return true
			}
		}
	}
	return false
}
