package lint

import (
	"fmt"
	"net/netip"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/follow"
)

// A port that is declared HTTP makes a listener for plain HTTP of all addresses.
var httpOn443 = &Rule{
	ID: "MA3009", Name: "http-on-443", Severity: result.SeverityInfo, Since: "0.1.0",
	Needs: []string{"Service", "ServiceEntry"},
	Run: func(p *Pass) {
		for s, at := range p.scopes() {
			l := named(s.Resources.LDS, "0.0.0.0_443")
			handlesHTTP := l != nil && len(envoy.RouteNames(l.Parts)) > 0
			if at.Kind != mesh.SidecarProxy || !handlesHTTP {
				continue
			}
			for i, svc := range p.plainOn443(at) {
				if i == 0 && !p.refusesTunnels(at) {
					break
				}
				p.Report(result.Finding{
					Object: svc.Ref, Field: "spec.ports", Symptom: "404 NR", Fix: overTLS(svc),
					Message: fmt.Sprintf("port 443 is declared as plaintext %s", svc.Port(443).Protocol),
					Cause: "This service declares port 443 as plaintext HTTP. " +
						"Sidecars therefore handle all plaintext traffic on port 443 as HTTP, whatever its destination. " +
						"As a result, they reject CONNECT requests to external forward proxies on port 443.",
				}, p.groups[s.ID]...)
			}
		}
	},
}

// plainOn443 are the services that a proxy knows with plain HTTP on port 443, but for
// those of MA1010.
func (p *Pass) plainOn443(at *mesh.Proxy) (out []*mesh.Service) {
	for _, svc := range p.scoper(at.View).For(at).Services {
		port := svc.Port(443)
		if port == nil || !port.Protocol.IsHTTP() {
			continue
		}
		if tls, _ := p.Causes.OpensTLS(at, envoy.OutboundCluster(443, "", svc.Host)); tls || !svc.External {
			out = append(out, svc.Service)
		}
	}
	return out
}

// refusesTunnels reports that CONNECT to an address outside ends at the caller's proxy.
func (p *Pass) refusesTunnels(at *mesh.Proxy) bool {
	e := p.Ways.Client(at)
	outside := netip.AddrPortFrom(follow.Outside, 443)
	ends := e.Follow(calls.Call{Source: netip.AddrPortFrom(follow.Address(at.IPs), 40000), Destination: outside, Protocol: calls.HTTP1, Method: "CONNECT", Authority: calls.Unknown + ":443"})
	return ends.Worst().Outcome.Status == 404
}

// overTLS declares port 443 of a service for what it is for.
func overTLS(svc *mesh.Service) []result.Fix {
	for i, port := range svc.Ports {
		switch {
		case port.Number != 443 || svc.External: // outside, proxies open TLS by a rule: callers mean HTTP
		case svc.Kubernetes:
			return []result.Fix{{Object: svc.Ref, Field: fmt.Sprintf("spec.ports[%d]", i), YAML: "appProtocol: https"}}
		default:
			return []result.Fix{{Object: svc.Ref, Field: fmt.Sprintf("spec.ports[%d]", i), YAML: "protocol: TLS"}}
		}
	}
	return nil
}
