package dataplane

import (
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/snapshot"
)

// possibleIdentity returns a principal or namespace in a server's authorization policies that may be the real identity of a gateway.
// That is possible if the gateway, the trust domain or a variable is assumed. It returns "" if the gateway's identity is certain.
func (n *Network) possibleIdentity(gateway, server *Pod) string {
	if n.Mesh.Snapshot.Whole() || gateway == nil || server == nil || gateway == server {
		return ""
	}
	possible := ""
	for _, pattern := range namedClients(server) {
		if pattern.matches(gateway) {
			return ""
		}
		_, path, _ := strings.Cut(pattern.text, "/")
		otherDomain := !pattern.namespace && n.assumesMeshConfig() && strings.HasSuffix(gateway.Identity(), "/"+path)
		if possible == "" &&
			(otherDomain || snapshot.HasVariable(pattern.text) || gateway.Placeholder() && !slices.ContainsFunc(n.Pods(), pattern.matches)) {
			possible = pattern.text
		}
	}
	return possible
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

func namedClients(server *Pod) (patterns []clientPattern) {
	view := server.Proxy().View
	for _, policy := range view.Policies.AuthorizationPolicies {
		selector := policy.Spec.GetSelector().GetMatchLabels()
		if policy.Namespace != server.Namespace && policy.Namespace != view.RootNamespace ||
			len(selector) > 0 && !snapshot.Selects(selector, server.Labels) {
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
