package lint

import (
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
)

// routeOwners returns the objects whose routes in a virtual host lead to a cluster.
// A gateway merges the VirtualServices that share a host, and part.By names only the first.
func (p *Pass) routeOwners(part *result.Part, cluster string) []result.Ref {
	if len(part.From) == 0 || part.By.Kind != "VirtualService" {
		return []result.Ref{part.By}
	}
	var owners []result.Ref
	for _, view := range p.Mesh.Views {
		for _, vs := range view.VirtualServices {
			ref := vs.Ref()
			contributes := slices.ContainsFunc(part.From, func(from string) bool {
				namespace, name, _ := strings.Cut(from, "/")
				return namespace == ref.Namespace && name == ref.Name
			})
			if contributes && p.destinationOf(&deadEnd{ClusterName: envoy.ParseClusterName(cluster), route: ref}).field != "" {
				owners = append(owners, ref)
			}
		}
	}
	if len(owners) == 0 {
		return []result.Ref{part.By}
	}
	return owners
}
