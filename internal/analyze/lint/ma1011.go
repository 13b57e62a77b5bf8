package lint

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
)

// speaksHTTP2 are names of ports that say what the server speaks, to people.
var speaksHTTP2 = regexp.MustCompile(`(?i)(^|[-_])(h2c?|grpc)([-_]|$)`)

var grpcOverHTTP1 = &Rule{
	ID: "MA1011", Name: "grpc-over-http1", Severity: result.SeverityWarning, Since: "0.1.0",
	Needs: []string{"Service"},
	Run: func(p *Pass) {
		routes := p.ledByGRPCRoutes()
		for _, view := range p.Mesh.Views {
			for _, svc := range view.Services {
				for i, port := range svc.Ports {
					cluster := envoy.OutboundCluster(port.Number, "", svc.Host)
					by, led := routes[cluster]
					if auto := port.Protocol.IsAuto(); !(led && (auto || port.Protocol == mesh.HTTP) || auto && speaksHTTP2.MatchString(port.Name)) {
						continue
					}
					// Sidecars find out what the client speaks, if nothing is declared; gateways speak HTTP/1.1.
					var touched []*result.Group
					for _, g := range p.calling(cluster) {
						if g.Kind == result.Router || led && port.Protocol == mesh.HTTP {
							touched = append(touched, g)
						}
					}
					if len(touched) == 0 {
						continue
					}
					f := result.Finding{
						Object: svc.Ref, Field: "spec.ports", Symptom: "502 UPE",
						Fix:     []result.Fix{{Object: svc.Ref, Field: fmt.Sprintf("spec.ports[%d]", i), YAML: "appProtocol: kubernetes.io/h2c"}},
						Message: fmt.Sprintf("gRPC requests to port %d are downgraded to HTTP/1.1 and fail", port.Number),
						Cause:   fmt.Sprintf("Istio does not recognize a protocol in the port name %q, so gateways use HTTP/1.1.", port.Name),
					}
					if led {
						f.Severity = result.SeverityError
						f.Cause = fmt.Sprintf("%s routes to port %q, which is not declared as gRPC or HTTP/2.", refText(by), port.Name)
					}
					p.Report(f, touched...)
				}
			}
		}
	},
}

// ledByGRPCRoutes are the clusters that GRPCRoutes lead to, each with one of them.
func (p *Pass) ledByGRPCRoutes() map[string]result.Ref {
	out := map[string]result.Ref{}
	isGRPCRoute := func(part *result.Part) bool {
		isOther := func(from string) bool { return !strings.HasPrefix(from, "GRPCRoute ") }
		return part.By.Kind == "GRPCRoute" && !slices.ContainsFunc(part.From, isOther)
	}
	var grpcRoutes xdslist.Filter
	for s := range p.scopes() {
		for _, r := range s.Resources.RDS {
			for _, part := range grpcRoutes.Select(r, isGRPCRoute) {
				for _, to := range part.To {
					out[to] = part.By
				}
			}
		}
	}
	return out
}
