package lint

import (
	"fmt"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
)

var httpsPortCaptured = &Rule{
	ID: "MA3011", Name: "port-443-captured", Severity: result.SeverityWarning, Since: "0.1.0",
	Needs: []string{"Service", "ServiceEntry"},
	Run: func(p *Pass) {
		for s, proxy := range p.scopes() {
			l := named(s.Resources.LDS, "0.0.0.0_443")
			if l == nil || proxy.Kind != mesh.SidecarProxy || named(s.Resources.RDS, "443") != nil { // MA3001 covers a port that also has HTTP
				continue
			}
			for _, chain := range l.Parts {
				if chain.Match == nil || *chain.Match != "" && *chain.Match != "default" || len(chain.To) == 0 {
					continue
				}
				svc := p.Causes.Known(proxy, envoy.ParseClusterName(strings.TrimPrefix(chain.To[0], "cluster ")).Host)
				if svc == nil || svc.Resolution == mesh.Passthrough { // it keeps the original destination
					continue
				}
				p.Report(result.Finding{
					Object: svc.Ref, Field: "spec.ports", Symptom: "certificate errors", Fix: matchBySNI(svc),
					Message: "HTTPS connections to other hosts are sent to " + svc.Host,
					Cause: "Sidecars cannot identify this service by IP address or SNI, " +
						"so the service receives every connection to port 443 that matches no other service.",
				}, p.groups[s.ID]...).general = 1
			}
		}
	},
}

func matchBySNI(svc *mesh.Service) []result.Fix {
	i := slices.IndexFunc(svc.Ports, func(port mesh.Port) bool { return port.Number == 443 })
	if i < 0 || svc.Kubernetes {
		return overTLS(svc)
	}
	return []result.Fix{{Object: svc.Ref, Field: fmt.Sprintf("spec.ports[%d]", i), YAML: "protocol: TLS"}}
}
