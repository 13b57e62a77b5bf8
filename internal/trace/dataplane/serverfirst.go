package dataplane

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
)

// serverFirstProtocols are well-known protocols in which the client waits for a greeting from the server.
var serverFirstProtocols = []struct {
	name  string
	words []string // in the names of ports and Services
	ports []int
}{
	{"FTP", []string{"ftp"}, []int{21}}, {"SMTP", []string{"smtp", "postfix"}, []int{25, 587, 1025, 2525}},
	{"POP3", []string{"pop3"}, []int{110}}, {"IMAP", []string{"imap"}, []int{143}},
	{"MySQL", []string{"mysql", "proxysql"}, []int{3306, 6033, 6446, 6447}}, {"MariaDB", []string{"mariadb", "maxscale"}, nil},
	{"NATS", []string{"nats"}, []int{4222}}, {"VNC", []string{"vnc"}, []int{5900}},
}

// webNames matches the names of the HTTP ports and Services that often accompany such a server.
var webNames = regexp.MustCompile(strings.Join(auxiliaryPortNames, "|") + `|exporter|monitor|operator|http|web|\b(ui|api|ws)\b`)

// ServerFirstProtocol returns the server-first protocol that a port's name or number suggests, or "".
// The last word of a Service's name applies to its only port.
func ServerFirstProtocol(svc *mesh.Service, port *mesh.Port) string {
	name := strings.ToLower(port.Name)
	words := strings.Split(name, "-")
	if len(svc.Ports) == 1 && port.Number%100 != 80 && port.Number%1000 != 443 {
		name, words = name+"-"+svc.ObjectName, append(words, svc.ObjectName[strings.LastIndexByte(svc.ObjectName, '-')+1:])
	}
	isWord := func(word string) bool {
		return word == strings.TrimPrefix(port.Name, "tcp-") || slices.Contains(words, word) && !webNames.MatchString(name)
	}
	for _, protocol := range serverFirstProtocols {
		if slices.ContainsFunc(protocol.words, isWord) || slices.Contains(protocol.ports, port.Number) {
			return protocol.name
		}
	}
	return ""
}

// StallsOnDetection reports whether proxies wait indefinitely for client data on a port whose client waits for the server.
func StallsOnDetection(view *mesh.View, svc *mesh.Service, port *mesh.Port) bool {
	return port.Protocol.IsAuto() && view.Config.GetProtocolDetectionTimeout().AsDuration() == 0 && ServerFirstProtocol(svc, port) != ""
}

// stallsPlaintext reports whether a sidecar waits for a TLS handshake on a server-first port. In PERMISSIVE mode it does so
// even if the port is declared as TCP (Istio pilot/pkg/networking/core/listener_inbound.go, buildTLSInspector).
func stallsPlaintext(pod *Pod, port int) bool {
	if !pod.HasProxy() || pod.view.Config.GetProtocolDetectionTimeout().AsDuration() != 0 {
		return false
	}
	for _, target := range pod.Proxy().Targets {
		if target.TargetPort == port && !target.Port.Protocol.IsHTTP() && ServerFirstProtocol(target.Service, &target.Port) != "" {
			return pod.view.MTLSMode(pod.Namespace, pod.Proxy().Labels, port) == mesh.MTLSPermissive
		}
	}
	return false
}

// plaintextToSidecar reports whether the server's sidecar received the connection without mTLS.
func (f *Flow) plaintextToSidecar() bool {
	return f.Proxied && (f.Endpoint == nil || f.Endpoint.TLS == nil && !f.Endpoint.Tunnel.IsValid())
}

// IsServerFirstScheme reports whether the scheme of a URL names a server-first protocol.
func IsServerFirstScheme(scheme string) bool {
	for _, protocol := range serverFirstProtocols {
		if slices.Contains(protocol.words, scheme) {
			return true
		}
	}
	return false
}

// IsImplicitTLSPort reports the ports on which even the clients of a server-first protocol start with a TLS handshake:
// those of RFC 8314, FTPS and HTTPS, and the alternative SMTPS port of mail providers.
func IsImplicitTLSPort(port int) bool {
	return slices.Contains([]int{443, 465, 990, 993, 995, 2465}, port)
}

// mayAwaitGreeting reports whether the client of a request probably sends nothing until the server has greeted it.
func mayAwaitGreeting(r *Request, answer *Answer) bool {
	if r.Scheme != TCP || r.Host == calls.Unknown || IsImplicitTLSPort(r.Port) {
		return false
	}
	svc := answer.Registered
	if svc == nil {
		svc = portNamesOf(answer.Service)
	}
	return r.AwaitsGreeting || ServerFirstProtocol(svc, cmp.Or(svc.Port(r.Port), &mesh.Port{Number: r.Port})) != ""
}

// portNamesOf describes a Service that istiod does not see, as far as ServerFirstProtocol reads it. The Service can be nil.
func portNamesOf(svc *Service) *mesh.Service {
	if svc == nil {
		return &mesh.Service{}
	}
	described := &mesh.Service{ObjectName: svc.Name}
	for _, port := range svc.Spec.Ports {
		described.Ports = append(described.Ports, mesh.Port{Name: port.Name, Number: int(port.Port)})
	}
	return described
}

// applyClientStall makes a success unknown if the client and its sidecar might wait for each other. One HTTP or TLS host
// gives the port's wildcard listener an inspector (Istio pilot/pkg/networking/core/listener.go, buildListenerFromEntry).
func (p *Path) applyClientStall() {
	stalls := func(s *Step) bool {
		atClientSidecar := s.Envoy != nil && s.Flow.Via == calls.Outbound
		return atClientSidecar && s.Flow.awaitsGreeting && s.Envoy.WaitsForData(s.Flow.Destination.Port())
	}
	if p.Outcome.Succeeded() && slices.ContainsFunc(p.Steps, stalls) {
		p.WithoutStall = new(p.Outcome)
		p.Outcome = outcomeFor(ServerFirstStall)
		p.Outcome.Cluster = p.WithoutStall.Cluster
	}
}
