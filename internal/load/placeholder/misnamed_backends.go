package placeholder

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// MisnamedBackendCode is the code of the gap for a new route that was probably meant for a new Service with a longer name.
const MisnamedBackendCode result.GapCode = "misnamed-backend"

// misnamedGaps reports each new route whose missing Service only an unrelated release might create, if the change also adds
// an unrouted Service that extends the missing name and has the route's port.
func (x *index) misnamedGaps(before *index, added []*backend) (gaps []result.Gap) {
	for _, b := range added {
		hasUnrelatedOwner := len(b.owners) > 0 && !namedAfter(b.key.Name, &b.owners[0])
		if b.service != nil || b.isOnlyMirror || before.defined[b.key] || !hasUnrelatedOwner {
			continue
		}
		for _, s := range x.services[b.key.Namespace] {
			key := snapshot.Key{Kind: "Service", Namespace: b.key.Namespace, Name: s.Name}
			if !strings.HasPrefix(s.Name, b.key.Name+"-") || before.defined[key] {
				continue
			}
			isRouted := slices.ContainsFunc(x.references, func(r reference) bool { return r.service == key })
			hasPort := slices.ContainsFunc(s.Spec.Ports, func(port corev1.ServicePort) bool { return b.ports[port.Port] != "" })
			if hasPort && !isRouted {
				gaps = append(gaps, effect.Bind(effect.Unknown(MisnamedBackendCode, b.route,
					effect.Problem("this route names Service %s, which is not in the input, but the change adds Service %s.", b.key.Name, s.Name).
						Next("Correct the name. If a chart creates the missing Service, download the chart with --allow-network."))))
			}
		}
	}
	return gaps
}
