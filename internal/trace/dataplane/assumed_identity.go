package dataplane

import (
	"cmp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// identityDoubt looks for a principal or namespace in a server's authorization policies that may be the real identity of the client.
// That is possible if the client, the trust domain or a variable is assumed.
func (n *Network) identityDoubt(p *Path) (d Doubt) {
	client, server := p.Steps[0].Flow.At, p.Last().Flow.At
	if i := slices.IndexFunc(p.Steps, func(s *Step) bool { return s.Envoy != nil }); i >= 0 && p.Steps[0].Hop == Ingress {
		client = p.Steps[i].Flow.At
	}
	if n.Mesh.Snapshot.Whole() || client == nil || server == nil || client == server {
		return d
	}
	for _, pattern := range namedClients(server.Proxy().View, server) {
		if pattern.matches(client) {
			return Doubt{}
		}
		if pattern.namesAccount(client) && n.assumesMeshConfig() || pattern.hasVariable() ||
			client.Placeholder() && !slices.ContainsFunc(n.Pods(), pattern.matches) {
			d = cmp.Or(d, Doubt{Placeholder: true, Identity: true, Text: "mesh-audit had to guess the identity of the denied client. It might be " +
				pattern.text + ", which an AuthorizationPolicy lists",
				NextStep: "Add the client's manifests " + effect.ToInput + ", and the mesh configuration with --mesh-config"})
		}
	}
	return d
}

// NamesIdentity reports whether any AuthorizationPolicy lists the service account of a pod, which confirms an assumed identity.
func (n *Network) NamesIdentity(pod *Pod) bool {
	return slices.ContainsFunc(n.Mesh.Views, func(view *mesh.View) bool {
		return slices.ContainsFunc(namedClients(view, nil), func(p clientPattern) bool { return p.namesAccount(pod) })
	})
}

// clientPattern is a principal or namespace in an authorization policy.
type clientPattern struct {
	text      string
	namespace bool
}

func (p clientPattern) matches(pod *Pod) bool {
	values := []string{pod.Namespace}
	if !p.namespace {
		identity := strings.TrimPrefix(pod.Identity(), "spiffe://")
		_, path, _ := strings.Cut(identity, "/")
		values = []string{identity, "cluster.local/" + path} // an alias for every trust domain
	}
	prefix, suffix, wildcard := strings.Cut(p.text, "*")
	return slices.ContainsFunc(values, func(value string) bool {
		return value == p.text || wildcard && strings.HasPrefix(value, prefix) && strings.HasSuffix(value, suffix)
	})
}

// namesAccount reports whether a principal has a pod's service account, in any trust domain.
func (p clientPattern) namesAccount(pod *Pod) bool {
	_, path, _ := strings.Cut(p.text, "/")
	return !p.namespace && strings.HasSuffix(pod.Identity(), "/"+path)
}

func (p clientPattern) hasVariable() bool { return snapshot.HasVariable(p.text) }

// namedClients returns the clients in the policies of a server, or in all policies if it is nil.
func namedClients(view *mesh.View, server *Pod) (patterns []clientPattern) {
	for _, policy := range cmp.Or(view.Policies, &mesh.Policies{}).AuthorizationPolicies {
		selector := policy.Spec.GetSelector().GetMatchLabels()
		if server != nil && (policy.Namespace != server.Namespace && policy.Namespace != view.RootNamespace ||
			len(selector) > 0 && !snapshot.Selects(selector, server.Labels)) {
			continue
		}
		for _, rule := range policy.Spec.GetRules() {
			for _, from := range rule.GetFrom() {
				for _, text := range slices.Concat(from.GetSource().GetPrincipals(), from.GetSource().GetNotPrincipals()) {
					patterns = append(patterns, clientPattern{text, false})
				}
				for _, text := range slices.Concat(from.GetSource().GetNamespaces(), from.GetSource().GetNotNamespaces()) {
					patterns = append(patterns, clientPattern{text, true})
				}
			}
		}
	}
	return slices.DeleteFunc(patterns, func(p clientPattern) bool { return p.text == "*" })
}

func (n *Network) assumesMeshConfig() bool {
	snap := n.Mesh.Snapshot
	return snap.Overrides.MeshConfigYAML == "" &&
		!slices.ContainsFunc(snap.ConfigMaps, func(cm snapshot.ConfigMap) bool { return cm.Annotations[snapshot.AssumedAnnotation] == "" })
}
