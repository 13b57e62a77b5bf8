package lint

import (
	"fmt"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/cause"
	"github.com/mesh-audit/mesh-audit/internal/lib/yamltext"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// The proxy ends TLS to read a request, and opens none by itself: that a port is declared
// HTTPS says what callers speak, not what the proxy is to speak there.
var requestsToTLSPort = &Rule{
	ID: "MA1022", Name: "requests-to-tls-port", Severity: result.SeverityWarning, Since: "0.1.0",
	Needs: []string{"Service", "ServiceEntry", "DestinationRule"},
	Run: func(p *Pass) {
		for _, t := range p.toTLSPorts() {
			if len(t.requests) == 0 || p.ofGateway(t.service) {
				continue
			}
			c := envoy.ParseClusterName(t.cluster)
			reported := map[tlsPortClient]*finding{}
			for _, l := range t.requests {
				view := p.Proxy(p.groups[l.scope.ID][0]).View
				client := tlsPortClient{view, l.by, ruleOf(l.scope, t.cluster)}
				if tls, known := p.opens(l.scope, t.cluster); tls || !known {
					continue
				}
				if known := reported[client]; known != nil {
					p.Report(known.Finding, p.groups[l.scope.ID]...)
					continue
				}
				to := p.destinationOf(&deadEnd{ClusterName: c, route: l.by})
				f := result.Finding{
					Object: to.object, Field: to.field, Symptom: "HTTP 400, or a closed connection (response flag UC)",
					Fix:     p.declareHTTP(view, t.service, c.Port),
					Message: fmt.Sprintf("route sends plaintext HTTP to TLS port %d of %s", c.Port, c.Host),
					Cause:   fmt.Sprintf("The port is declared as %s, but no DestinationRule originates TLS.", t.service.Port(c.Port).Protocol),
				}
				if ignored := cause.NotOriginated(p.ruleNamed(l.scope, ruleOf(l.scope, t.cluster)), c); len(ignored) > 0 {
					f.Cause = sentence("in " + refText(ignored[0].Object) + ", " + ignored[0].Text)
				} else if server := strictServer(view, c); server != nil {
					f.Cause += " Adding TLS origination would not fix this, because " + shortName(server) +
						" requires Istio mTLS. Route to a plaintext port."
				} else {
					f.Fix = append(f.Fix, p.openTLS(l.scope, t.cluster)...)
				}
				reported[client] = p.Report(f, p.groups[l.scope.ID]...)
			}
		}
	},
}

// tlsPortClient is equal for the scopes that get the same finding about a port.
type tlsPortClient struct {
	view  *mesh.View
	route result.Ref
	rule  string
}

// declareHTTP is an edit of a Service's port whose pods call theirs a port for HTTP; none if they do not.
func (p *Pass) declareHTTP(view *mesh.View, svc *mesh.Service, number int) []result.Fix {
	i := slices.IndexFunc(svc.Ports, func(port mesh.Port) bool { return port.Number == number })
	if !svc.Kubernetes || i < 0 {
		return nil
	}
	to := reached(view, svc, number)
	if !slices.ContainsFunc(p.Mesh.Snapshot.Pods, func(pod snapshot.Pod) bool {
		return pod.Namespace == svc.Namespace && snapshot.Selects(svc.Selector, pod.Labels) && slices.ContainsFunc(pod.Ports, func(port snapshot.ContainerPort) bool {
			return port.Port == to && (port.Name == "http" || strings.HasPrefix(port.Name, "http-"))
		})
	}) {
		return nil
	}
	return []result.Fix{{Object: svc.Ref, Field: fmt.Sprintf("spec.ports[%d]", i), YAML: "appProtocol: http"}}
}

// verifiedTLS returns TLS settings that verify a server. By default, Envoy would verify the request's Host header against
// public CAs, which do not sign cluster-internal names. Sidecars ignore credentialName in a rule without a workloadSelector.
func verifiedTLS(proxy *mesh.Proxy, host string) string {
	tls := "tls:\n  mode: SIMPLE"
	if !strings.HasPrefix(host, "*") {
		tls += yamltext.Sprintf("\n  sni: %s\n  subjectAltNames: [%s]", host, host)
	}
	switch name, _, _ := strings.Cut(host, "."); {
	case !proxy.View.OfCluster(host):
	case proxy.Kind == mesh.SidecarProxy:
		tls += yamltext.Sprintf("\n  # Mount the server's CA certificate at this path in the clients' sidecars."+
			"\n  caCertificates: %s", "/etc/"+name+"-ca/ca.crt")
	default:
		tls += yamltext.Sprintf("\n  # Create this Secret in namespace %s, with the server's CA certificate as ca.crt."+
			"\n  credentialName: %s", proxy.Namespace, name+"-ca")
	}
	return tls
}

// strictServer returns a proxy behind a cluster that accepts only Istio mTLS, or nil. TLS origination replaces that mTLS.
func strictServer(view *mesh.View, c envoy.ClusterName) *mesh.Proxy {
	for _, server := range view.Proxies {
		for _, t := range server.Targets {
			if t.Service.Host == c.Host && t.Port.Number == c.Port &&
				view.MTLSMode(server.Namespace, server.Labels, t.TargetPort) == mesh.MTLSStrict {
				return server
			}
		}
	}
	return nil
}

// openTLS returns an edit that originates TLS to a cluster, in its DestinationRule or in a new one.
func (p *Pass) openTLS(s *result.Scope, cluster string) []result.Fix {
	c, proxy := envoy.ParseClusterName(cluster), p.Proxy(p.groups[s.ID][0])
	tls := verifiedTLS(proxy, c.Host)
	setting := fmt.Sprintf("- port: {number: %d}", c.Port) + strings.ReplaceAll("\n"+tls, "\n", "\n  ")
	if rule := p.ruleNamed(s, ruleOf(s, cluster)); rule != nil {
		if current := cause.TLSFor(rule, c); current.PortLevel() { // istiod would ignore a second entry for the port
			return []result.Fix{{Object: rule.Ref(), Field: current.Policy, YAML: tls}}
		}
		return []result.Fix{{Object: rule.Ref(), Field: "spec.trafficPolicy.portLevelSettings", YAML: setting}}
	}
	name, _, _ := strings.Cut(strings.TrimPrefix(c.Host, "*."), ".")
	ref := result.Ref{Kind: "DestinationRule", Namespace: proxy.Namespace, Name: name}
	head := yamltext.Sprintf("apiVersion: networking.istio.io/v1\nkind: DestinationRule\nmetadata: {name: %s, namespace: %s}\n"+
		"spec:\n  host: %s\n  trafficPolicy:\n    portLevelSettings:", ref.Name, ref.Namespace, c.Host)
	return []result.Fix{{Object: ref, Text: "a new object", YAML: head + strings.ReplaceAll("\n"+setting, "\n", "\n    ")}}
}
