package lint

import (
	"fmt"
	"slices"

	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

type sidecarConfig = snapshot.Config[*networking.Sidecar]

var sidecarWidensScope = &Rule{
	ID: "MA3003", Name: "sidecar-widens-scope", Severity: result.SeverityWarning, Since: "0.1.0",
	Needs: []string{"Sidecar"},
	Run: func(p *Pass) {
		for s, at := range p.scopes() {
			if s.By.Kind != "Sidecar" {
				continue
			}
			own := at.View.Sidecars[slices.IndexFunc(at.View.Sidecars, func(cfg *sidecarConfig) bool { return cfg.Ref() == s.By })]
			if len(own.Spec.GetEgress()) > 0 {
				continue
			}
			if general := nextSidecar(at, own); general != nil && len(general.Spec.GetEgress()) > 0 {
				p.Report(result.Finding{
					Object: s.By, Field: "spec.egress", Fix: p.egressOf(s.By, general),
					Message: "Sidecar imports the entire mesh because it has no egress section",
					Cause: fmt.Sprintf("This Sidecar replaces Sidecar %s/%s and does not inherit that "+
						"Sidecar's egress hosts.", general.Namespace, general.Name),
				}, p.groups[s.ID]...)
			}
		}
	},
}

// nextSidecar is the one that would apply if another was not there: that of the
// namespace, else that of the root namespace; nil: neither is there.
func nextSidecar(p *mesh.Proxy, without *sidecarConfig) *sidecarConfig {
	for _, namespace := range []string{p.Namespace, p.View.RootNamespace} {
		i := slices.IndexFunc(p.View.Sidecars, func(s *sidecarConfig) bool {
			return s != without && s.Namespace == namespace && s.Spec.GetWorkloadSelector() == nil
		})
		if i >= 0 {
			return p.View.Sidecars[i]
		}
	}
	return nil
}

// egressOf repeats the egress hosts of a general Sidecar in another one, if they are in one listener for all ports.
// It adds the other hosts that the workloads are known to need.
func (p *Pass) egressOf(in result.Ref, general *sidecarConfig) []result.Fix {
	egress := general.Spec.GetEgress()
	if len(egress) != 1 || egress[0].GetPort() != nil {
		return nil
	}
	var needed []string
	for _, g := range p.groupsIn(in.Namespace) {
		if p.Audit.ScopeByID(g.Scope).By != in {
			continue
		}
		proxy := p.Proxy(g)
		for _, r := range p.dependencies.OfApplication(dependency.ClientOf(proxy.Pod)) {
			namespace := r.Service().Namespace // the Service can be in another repository
			if svc := p.Causes.Known(proxy, r.Host); svc != nil {
				namespace = svc.Namespace
			}
			if namespace != "" && !scope.Imports(proxy.View, general.Spec, in.Namespace, namespace, r.Host) {
				needed = append(needed, namespace+"/"+r.Host)
			}
		}
	}
	slices.Sort(needed)
	hosts := slices.Concat(egress[0].GetHosts(), slices.Compact(needed))
	return []result.Fix{{Object: in, Field: "spec", YAML: "egress: [{hosts: " + list(hosts, "", "") + "}]"}}
}
