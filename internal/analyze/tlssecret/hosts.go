package tlssecret

import (
	"maps"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/hostname"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// Uncertified returns the routed hosts that no certificate of their servers covers, each with one of those Certificates.
// It skips a certificate that covers none of its hosts, which is usual behind a load balancer that does not verify it.
func Uncertified(m *mesh.Mesh) map[string]result.Ref {
	x := newIndex(m)
	omitted, mayWork := map[string]result.Ref{}, map[string]bool{}
	for _, use := range x.uses {
		if use.isCA {
			continue
		}
		sources, hosts := x.sourcesFor(&use), use.routedHosts()
		isCovered := func(host string) bool { return covers(sources, host) }
		isVerified := slices.ContainsFunc(hosts, isCovered) && !slices.ContainsFunc(sources, hasUnknownNames)
		for _, host := range hosts {
			if isVerified && !isCovered(host) && !hostname.IsWildcard(host) && !hasVariable(host) {
				omitted[host] = sources[0].Object
			} else {
				mayWork[host] = true
			}
		}
	}
	maps.DeleteFunc(omitted, func(host string, _ result.Ref) bool { return mayWork[host] })
	return omitted
}

func hasUnknownNames(s snapshot.SecretSource) bool {
	return len(s.DNSNames) == 0 || slices.ContainsFunc(s.DNSNames, hasVariable)
}

// covers reports whether one of the certificates is valid for a host. A wildcard matches one label (RFC 9525, section 6.3).
func covers(sources []snapshot.SecretSource, host string) bool {
	_, domain, _ := strings.Cut(host, ".")
	return slices.ContainsFunc(sources, func(s snapshot.SecretSource) bool {
		return slices.Contains(s.DNSNames, host) || slices.Contains(s.DNSNames, "*."+domain)
	})
}
