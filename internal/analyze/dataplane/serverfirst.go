package dataplane

import (
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/mesh"
)

// serverFirstProtocols are well-known protocols in which the client waits for a greeting from the server.
var serverFirstProtocols = []struct {
	name  string
	ports []int
}{
	{"FTP", []int{21}}, {"SMTP", []int{25, 587, 1025, 2525}}, {"POP3", []int{110}}, {"IMAP", []int{143}},
	{"MySQL", []int{3306}}, {"MariaDB", nil}, {"NATS", []int{4222}}, {"VNC", []int{5900}},
}

// ServerFirstProtocol returns the server-first protocol that a port's name or number suggests, or "".
func ServerFirstProtocol(port *mesh.Port) string {
	name := strings.TrimSuffix(strings.TrimSuffix(strings.TrimPrefix(port.Name, "tcp-"), "-port"), "-client")
	for _, protocol := range serverFirstProtocols {
		if strings.EqualFold(name, protocol.name) || slices.Contains(protocol.ports, port.Number) {
			return protocol.name
		}
	}
	return ""
}

// StallsOnDetection reports whether proxies wait indefinitely for client data on a port whose client waits for the server.
func StallsOnDetection(view *mesh.View, port *mesh.Port) bool {
	return port.Protocol.IsAuto() && view.Config.GetProtocolDetectionTimeout().AsDuration() == 0 && ServerFirstProtocol(port) != ""
}

// stallsPlaintext reports whether a sidecar waits for a TLS handshake on a server-first port. In PERMISSIVE mode it does so
// even if the port is declared as TCP (Istio pilot/pkg/networking/core/listener_inbound.go, buildTLSInspector).
func stallsPlaintext(pod *Pod, port int) bool {
	if !pod.HasProxy() || pod.view.Config.GetProtocolDetectionTimeout().AsDuration() != 0 {
		return false
	}
	for _, target := range pod.Proxy().Targets {
		if target.TargetPort == port && !target.Port.Protocol.IsHTTP() && ServerFirstProtocol(&target.Port) != "" {
			return pod.view.MTLSMode(pod.Namespace, pod.Proxy().Labels, port) == mesh.MTLSPermissive
		}
	}
	return false
}

// plaintextToSidecar reports whether the server's sidecar received the connection without mTLS.
func (f *Flow) plaintextToSidecar() bool {
	return f.Proxied && (f.Endpoint == nil || f.Endpoint.TLS == nil && !f.Endpoint.Tunnel.IsValid())
}
