package scope

import (
	"slices"
	"strconv"
	"sync"

	meshconfig "istio.io/api/mesh/v1alpha1"
	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/labelindex"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

type sidecarConfig = snapshot.Config[*networking.Sidecar]

// sidecars is the index of Sidecars by namespace (SC-1, SC-2; Istio
// pilot/pkg/model/push_context.go initSidecarScopes).
type sidecars struct {
	byNamespace map[string]labelindex.Index[*sidecarConfig] // those with a workloadSelector first, each part oldest first
	root        *sidecarConfig                              // of the root namespace, without a selector; nil if none
	// defaults name the first proxy of a namespace that no Sidecar applies to; none
	// where its scope is not given to routers.
	defaults func() map[string]string
}

func indexSidecars(view *mesh.View) *sidecars {
	out := &sidecars{byNamespace: map[string]labelindex.Index[*sidecarConfig]{}}
	for _, selecting := range []bool{true, false} {
		for _, cfg := range view.Sidecars {
			if (cfg.Spec.GetWorkloadSelector() != nil) != selecting {
				continue
			}
			out.byNamespace[cfg.Namespace] = out.byNamespace[cfg.Namespace].With(cfg, cfg.Spec.GetWorkloadSelector().GetLabels())
			if !selecting && out.root == nil && cfg.Namespace == view.RootNamespace {
				out.root = cfg
			}
		}
	}
	out.defaults = sync.OnceValue(func() map[string]string { return out.findDefaults(view) }) // only gateways need it
	return out
}

func (s *sidecars) findDefaults(view *mesh.View) map[string]string {
	if view.Behaviours.RouterScopes {
		return nil
	}
	out := map[string]string{}
	for _, p := range view.Proxies {
		if first, ok := out[p.Namespace]; p.Kind == mesh.SidecarProxy && (!ok || p.Name < first) && s.choose(p) == nil {
			out[p.Namespace] = p.Name
		}
	}
	return out
}

// matching returns the Sidecars of a namespace that match a proxy's labels, in order of precedence.
func (s *sidecars) matching(namespace string, p *mesh.Proxy) []*sidecarConfig {
	return slices.DeleteFunc(s.byNamespace[namespace].Candidates(p.Labels.Get), func(cfg *sidecarConfig) bool {
		return !p.Labels.Include(cfg.Spec.GetWorkloadSelector().GetLabels())
	})
}

// choose returns the Sidecar that applies to a sidecar proxy, or nil for
// istiod's default scope. The root namespace's is the last resort of every
// namespace, also of one whose own Sidecars all select other pods.
func (s *sidecars) choose(p *mesh.Proxy) *sidecarConfig {
	if list := s.matching(p.Namespace, p); len(list) > 0 {
		return list[0]
	}
	return s.root
}

// imports is what a Sidecar, or the default scope, or a router gets in a
// namespace, whatever the single proxy. It is never changed once it is made.
type imports struct {
	*imported
	policy *networking.OutboundTrafficPolicy
	rules  map[string]foundRules // DestinationRules by host name, except those of overrides.Common

	overrides Overrides
}

// imported is the part of imports that namespaces may share.
type imported struct {
	egress   []*EgressListener
	services []*Service
	byHost   map[string]*Service // except those of common; see service
	common   *imported           // can be nil
	listed   []*Service          // the services before those of one host are merged; nil with a Sidecar

	nodeDependent     bool // some service has an internalTrafficPolicy Local or prefers the node
	localityDependent bool // some service has a traffic distribution
}

type importsKey struct {
	from      source
	sidecar   *sidecarConfig
	namespace string
}

// source is how istiod comes to a scope's services.
type source uint8

const (
	fromSidecar        source = iota // a Sidecar, or the default scope
	fromVisible                      // a router's own: all that is visible
	fromSidecarsRouter               // a router that is given the default scope of a sidecar
)

// sourceFor tells where a router's services come from (SC-4). Where its
// namespace has a sidecar that no Sidecar applies to, istiod gives the router
// that sidecar's default scope if it was computed first, with what SC-14 and
// SC-16 make of it (TRAP-3, before 1.32). That depends on the order of connections: it is
// taken to be that of the proxies' names. other is the source of the other order.
func (s *sidecars) sourceFor(p *mesh.Proxy) (from, other source) {
	if p.Kind == mesh.SidecarProxy {
		return fromSidecar, fromSidecar
	}
	first, ok := s.defaults()[p.Namespace]
	switch {
	case !ok:
		return fromVisible, fromVisible
	case first < p.Name:
		return fromSidecarsRouter, fromVisible
	}
	return fromVisible, fromSidecarsRouter
}

// importsOf computes what a Sidecar (nil: the default scope) imports in a
// namespace, once.
func (s *Scoper) importsOf(from source, cfg *sidecarConfig, ns string) *imports {
	key := importsKey{from, cfg, ns}
	if in := s.imports[key]; in != nil {
		return in
	}
	in := &imports{}
	if cfg == nil && !s.explains {
		in = s.defaultImports(from, ns)
	} else {
		in.imported = s.importFor(from, cfg, ns)
		in.rules = s.selectRules(ns, in.services)
	}
	if from == fromSidecar {
		in.policy = s.outboundPolicy(cfg)
	}
	s.imports[key] = in
	return in
}

// importFor computes what is imported in a namespace.
func (s *Scoper) importFor(from source, cfg *sidecarConfig, ns string) *imported {
	b := &importer{Scoper: s, from: from, sidecar: cfg, ns: ns, position: map[string]int{}}
	b.tellHidden()
	if from == fromVisible {
		return b.importAll(s.visible.services(ns), nil)
	}
	if cfg == nil {
		routes := b.importVirtualServices(&EgressListener{}, parseEgressHosts(allHosts, ns, false))
		return b.importAll(s.visible.services(ns), routes)
	}
	specs := specOf(cfg).GetEgress()
	if len(specs) == 0 {
		specs = []*networking.IstioEgressListener{nil}
	}
	var egress []*EgressListener
	for i, spec := range specs {
		egress = append(egress, b.listener(i, spec))
	}
	for _, e := range egress {
		for _, svc := range e.Services {
			b.add(svc)
		}
		b.pullIn(e)
	}
	b.recordOmittedHosts(egress)
	return b.finish(egress)
}

// outboundPolicy is the Sidecar's outboundTrafficPolicy, else the mesh's mode (SC-23).
func (s *Scoper) outboundPolicy(cfg *sidecarConfig) *networking.OutboundTrafficPolicy {
	if own := specOf(cfg).GetOutboundTrafficPolicy(); own != nil {
		return own
	}
	if s.view.Config.GetOutboundTrafficPolicy() == nil {
		return nil
	}
	mode := s.view.Config.GetOutboundTrafficPolicy().GetMode()
	if mode == meshconfig.MeshConfig_OutboundTrafficPolicy_ALLOW_ANY_DYNAMIC_DNS && !s.view.Behaviours.DynamicDNSMode {
		mode = meshconfig.MeshConfig_OutboundTrafficPolicy_REGISTRY_ONLY
	}
	return &networking.OutboundTrafficPolicy{Mode: networking.OutboundTrafficPolicy_Mode(mode)}
}

// specOf is the Sidecar's spec; nil for none.
func specOf(cfg *sidecarConfig) *networking.Sidecar {
	if cfg == nil {
		return nil
	}
	return cfg.Spec
}

// egressField names an entry of a Sidecar, "spec.egress[0].hosts[1]"; host -1
// names the whole list.
func egressField(listener, host int) string {
	field := "spec.egress[" + strconv.Itoa(listener) + "].hosts"
	if host >= 0 {
		field += "[" + strconv.Itoa(host) + "]"
	}
	return field
}
