// Package trustdomain expands the trust domains in an AuthorizationPolicy with the mesh's aliases
// (Istio pilot/pkg/security/trustdomain/bundle.go).
package trustdomain

import (
	"slices"
	"strings"

	meshconfig "istio.io/api/mesh/v1alpha1"
)

// Bundle is the trust domain of a mesh, followed by its aliases.
type Bundle []string

// Of returns the bundle of a mesh.
func Of(config *meshconfig.MeshConfig) Bundle {
	return append(Bundle{config.GetTrustDomain()}, config.GetTrustDomainAliases()...)
}

// ExpandPrincipals replaces each principal in one of the domains, or in cluster.local, with that principal in all of them.
func (b Bundle) ExpandPrincipals(principals []string) []string {
	var out []string
	for _, principal := range principals {
		parts := strings.Split(principal, "/")
		if len(parts) != 5 || parts[0] == "*" || !looseMatch(parts[0], b) && parts[0] != "cluster.local" {
			out = append(out, principal)
			continue
		}
		var own []string
		for _, domain := range b {
			expanded := principal
			if !suffixMatches(domain, parts[0]) {
				expanded = domain + "/" + strings.Join(parts[1:], "/")
			}
			if !slices.Contains(own, expanded) {
				own = append(own, expanded)
			}
		}
		out = append(out, own...)
	}
	return out
}

// ExpandDomains replaces each of the domains with all of them.
func (b Bundle) ExpandDomains(domains []string) []string {
	var out []string
	for _, domain := range domains {
		add := []string{domain}
		if slices.Contains(b, domain) {
			add = b
		}
		for _, d := range add {
			if !slices.Contains(out, d) {
				out = append(out, d)
			}
		}
	}
	return out
}

// looseMatch tests a against patterns, either side with a leading or trailing "*".
func looseMatch(a string, list []string) bool {
	return slices.ContainsFunc(list, func(s string) bool {
		return a == s || s == "*" || prefixMatches(a, s) || prefixMatches(s, a) || suffixMatches(a, s) || suffixMatches(s, a)
	})
}

func prefixMatches(a, pattern string) bool {
	prefix, ok := strings.CutSuffix(pattern, "*")
	return ok && strings.HasPrefix(a, prefix)
}

func suffixMatches(a, pattern string) bool {
	suffix, ok := strings.CutPrefix(pattern, "*")
	return ok && strings.HasSuffix(a, suffix)
}
