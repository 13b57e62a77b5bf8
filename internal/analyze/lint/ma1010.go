package lint

import (
	"cmp"
	"fmt"
	"slices"

	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/cause"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
)

var plaintextToTLSPort = &Rule{
	ID: "MA1010", Name: "plaintext-to-tls-port", Severity: result.SeverityWarning, Since: "0.1.0",
	Needs: []string{"ServiceEntry", "DestinationRule"},
	Run: func(p *Pass) {
		for _, view := range p.Mesh.Views {
			for _, svc := range view.Services {
				if svc.Entry == nil || !svc.External {
					continue
				}
				for i, port := range svc.Entry.Spec.GetPorts() {
					number := int(port.GetNumber())
					p.tlsToPlainPort(view, svc, i, number)
					if declared := svc.Port(number); declared == nil || !declared.Protocol.IsHTTP() || !slices.Contains([]int{443, 8443}, reached(view, svc, number)) {
						continue
					}
					cluster := envoy.OutboundCluster(number, "", svc.Host)
					var touched []*result.Group
					var ignored *destinationRule // that sets TLS in vain
					selected := false            // a workloadSelector names the intended clients
					for s, proxy := range p.scopes() {
						if proxy.View != view || !p.leadsTo(s, cluster) && waypointCluster(s, cluster) == "" {
							continue
						}
						rule := p.ruleNamed(s, ruleOf(s, cluster))
						if tls, known := p.opens(s, cluster); !tls && known {
							touched, ignored = append(touched, p.groups[s.ID]...), cmp.Or(ignored, rule)
						} else if tls && rule != nil && rule.Spec.GetWorkloadSelector() != nil {
							selected = true
						}
					}
					if len(touched) == 0 || selected && len(cause.NotOriginated(ignored, envoy.ParseClusterName(cluster))) == 0 {
						continue
					}
					f := result.Finding{
						Object: svc.Ref, Field: fmt.Sprintf("spec.ports[%d].protocol", i), Symptom: "HTTP 400, or a closed connection (response flag UC)",
						Message: fmt.Sprintf("plaintext HTTP is sent to a TLS port of %s", svc.Host),
						Cause:   fmt.Sprintf("Port %d is declared as %s, and no DestinationRule originates TLS.", number, port.GetProtocol()),
						Fix:     []result.Fix{{Object: svc.Ref, Field: fmt.Sprintf("spec.ports[%d]", i), YAML: "protocol: TLS"}},
					}
					if to := reached(view, svc, number); to != number {
						f.Cause = fmt.Sprintf("Port %d has target port %d, but no DestinationRule originates TLS.", number, to)
						f.Field, f.Fix = fmt.Sprintf("spec.ports[%d]", i), nil // its callers mean HTTP
					}
					for _, c := range cause.NotOriginated(ignored, envoy.ParseClusterName(cluster)) {
						f.Object, f.Field, f.Fix = c.Object, c.Field, nil
						f.Cause = sentence(fmt.Sprintf("%s to port %d", c.Text, reached(view, svc, number)))
					}
					p.Report(f, touched...)
				}
			}
		}
	},
}

// tlsToPlainPort tells of TLS that a DestinationRule has proxies open to port 80 outside, where nobody takes it.
func (p *Pass) tlsToPlainPort(view *mesh.View, svc *mesh.Service, index, number int) {
	declared := svc.Port(number)
	if declared == nil || !declared.Protocol.IsHTTP() || reached(view, svc, number) != 80 {
		return
	}
	cluster := envoy.OutboundCluster(number, "", svc.Host)
	for s, proxy := range p.scopes() {
		name := ruleOf(s, cluster)
		if proxy.View != view || name == "" || !p.leadsTo(s, cluster) && waypointCluster(s, cluster) == "" {
			continue
		}
		rule := p.ruleNamed(s, name)
		if rule == nil {
			continue
		}
		if tls, _ := p.opens(s, cluster); tls && cause.TLSFor(rule, envoy.ParseClusterName(cluster)).GetMode() != networking.ClientTLSSettings_ISTIO_MUTUAL { // else see MA1009
			p.Report(result.Finding{
				Object: rule.Ref(), Field: rule.Field(cause.TLSFor(rule, envoy.ParseClusterName(cluster)).Policy + ".tls"), Symptom: "503 UF",
				Message: fmt.Sprintf("TLS is sent to plaintext port 80 of %s", svc.Host),
				Cause:   "The DestinationRule originates TLS, but the ServiceEntry does not forward to a TLS port.",
				Fix:     []result.Fix{{Object: svc.Ref, Field: fmt.Sprintf("spec.ports[%d]", index), YAML: "targetPort: 443"}},
			}, p.groups[s.ID]...)
		}
	}
}

// reached is the port of a service's endpoints that calls to one of its ports come to.
func reached(view *mesh.View, svc *mesh.Service, port int) int {
	if rows := view.EndpointsByPort(svc, port); len(rows) > 0 {
		return rows[0].Port
	}
	if declared := svc.Port(port); declared != nil && declared.TargetPort != 0 {
		return declared.TargetPort
	}
	return port
}
