package scope_test

import (
	"strings"
	"testing"

	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
)

// SC-7: before Istio 1.31, "~" is part of a namespace's name, so such an entry matches nothing.
func TestImportsOfAServiceOutsideTheView(t *testing.T) {
	for hosts, want := range map[string]struct{ old, current bool }{
		"./*":                                    {false, false},
		"billing/*":                              {true, true},
		"*/tax.billing.svc.cluster.local":        {true, true},
		"*/* ~billing/*":                         {true, false},
		"*/* ~/*.billing.svc.cluster.local":      {true, false},
		"*/* ~data/*":                            {true, true},
		"~data/*":                                {false, false},
		"billing/tax.billing.svc.cluster.local/": {false, false},
	} {
		sidecar := &networking.Sidecar{Egress: []*networking.IstioEgressListener{{Hosts: strings.Fields(hosts)}}}
		for hasExclusions, want := range map[bool]bool{false: want.old, true: want.current} {
			view := &mesh.View{}
			view.Behaviours.EgressExclusions = hasExclusions
			if got := scope.Imports(view, sidecar, "shop", "billing", "tax.billing.svc.cluster.local"); got != want {
				t.Errorf("%s, exclusions %t: got %t", hosts, hasExclusions, got)
			}
		}
	}
}
