package lint

import (
	"fmt"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/yamltext"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
)

// Each server with TLS has a filter chain and a route configuration of its own (Istio
// pilot/pkg/networking/core/gateway.go): who names a host gets the routes that are bound to
// the Gateway whose server has it, and no others.
var hostOfOtherGateway = &Rule{
	ID: "MA1024", Name: "host-of-other-gateway", Severity: result.SeverityError, Since: "0.1.0",
	Needs: []string{"Gateway", "VirtualService", "Pod"},
	Run: func(p *Pass) {
		for g, proxy := range p.gateways() {
			for _, lost := range p.lostHosts(proxy) {
				p.Report(lost.finding(), g)
			}
		}
	},
}

// lostHost is a host of a VirtualService that another Gateway than its own takes.
type lostHost struct {
	vs       *mesh.VirtualService
	host     string
	own      *scope.Server // that has the host, too
	taking   *scope.Server
	answered *mesh.VirtualService // whose routes take the calls; nil: none
}

// lostKey is equal for routers with the same servers and VirtualServices.
type lostKey struct {
	merged    *scope.MergedGateway
	namespace string
}

// lostHosts are those of the VirtualServices for HTTP that a router serves.
func (p *Pass) lostHosts(proxy *mesh.Proxy) (out []lostHost) {
	merged := p.merged(proxy)
	if merged == nil {
		return nil
	}
	key := lostKey{merged, proxy.Namespace}
	if known, judged := p.lost[key]; judged {
		return known
	}
	defer func() { p.lost[key] = out }()
	taking := takingHosts(merged)
	var servers []*scope.Server
	for _, port := range merged.Ports {
		servers = append(servers, port.Servers...)
	}
	for _, skipped := range merged.Skipped {
		servers = append(servers, skipped.Server)
	}
	for _, own := range servers {
		if !own.TerminatesHTTPS() {
			continue
		}
		for _, vs := range p.scoper(proxy.View).GatewayVirtualServices(proxy.Namespace, own.GatewayName()) {
			for _, host := range own.Common(vs) {
				by := taking.of(own, host)
				if len(vs.Spec.GetHttp()) == 0 || by == nil || slices.Contains(vs.Spec.GetGateways(), by.GatewayName()) {
					continue
				}
				lost := lostHost{vs: vs, host: host, own: own, taking: by}
				for _, other := range p.scoper(proxy.View).GatewayVirtualServices(proxy.Namespace, by.GatewayName()) {
					if lost.answered == nil && slices.Contains(by.Common(other), host) {
						lost.answered = other
					}
				}
				out = append(out, lost)
			}
		}
	}
	return out
}

// taking are the servers whose filter chains take connections, by port, bind and server name.
type taking map[takenName]*scope.Server

type takenName struct {
	port       int
	bind, name string
}

func takingHosts(merged *scope.MergedGateway) taking {
	out := taking{}
	for _, port := range merged.Ports {
		for _, s := range port.Servers {
			for _, name := range s.SNIHosts() {
				if at := (takenName{s.Port, s.Bind, name}); out[at] == nil {
					out[at] = s
				}
			}
		}
	}
	return out
}

// of is the server that takes a host on the port of another: that with the most specific name;
// nil: none does.
func (t taking) of(own *scope.Server, host string) *scope.Server {
	if s := t[takenName{own.Port, own.Bind, host}]; s != nil {
		return s
	}
	for rest := strings.TrimPrefix(host, "*."); rest != ""; {
		_, rest, _ = strings.Cut(rest, ".")
		if s := t[takenName{own.Port, own.Bind, strings.TrimSuffix("*."+rest, ".")}]; s != nil {
			return s
		}
	}
	return nil
}

func (l *lostHost) finding() result.Finding {
	f := result.Finding{Object: l.vs.Ref(), Field: l.vs.Field("spec.gateways"), Symptom: "404 NR"}
	f.Message = fmt.Sprintf("a different Gateway receives requests for %s on port %d", l.host, l.own.Spec.GetPort().GetNumber())
	f.Cause = fmt.Sprintf("The VirtualService is bound to %s, but %s also matches this host and takes precedence.",
		refText(l.own.Gateway.Ref()), l.taking)
	switch {
	case l.answered != nil:
		f.Severity, f.Symptom = result.SeverityWarning, "requests routed by "+refText(l.answered.Ref())
	case l.taking.Passthrough():
		f.Symptom = "traffic sent to the wrong destination, or a closed connection"
	}
	if l.vs.MadeOf == nil && l.taking.Gateway.MadeOf == nil {
		f.Fix = []result.Fix{{Object: f.Object, Field: "spec",
			YAML: yamltext.Sprintf("gateways: %s", append(slices.Clone(l.vs.Spec.GetGateways()), l.taking.GatewayName()))}}
	}
	return f
}
