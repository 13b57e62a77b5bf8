// Package portprotocol selects the protocol of a Kubernetes Service's port.
package portprotocol

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// standardNames maps the appProtocol values that Kubernetes defines to Istio's names.
var standardNames = map[string]string{"kubernetes.io/h2c": "http2", "kubernetes.io/ws": "http", "kubernetes.io/wss": "https"}

// serverFirstPorts are those of SMTP, DNS, MySQL and MongoDB, where istiod never detects the protocol.
var serverFirstPorts = []int32{25, 53, 3306, 27017}

const grpcWeb = "grpc-web"

// Of returns the protocol of a port (REG-4; Istio pkg/config/kube/conversion.go).
// parse converts a protocol name, and must treat all unknown names like the empty name.
func Of[Protocol comparable](port *corev1.ServicePort, parse func(string) Protocol) Protocol {
	protocol := parse(declaredName(port))
	if protocol == parse("") && slices.Contains(serverFirstPorts, port.Port) {
		return parse("tcp")
	}
	return protocol
}

func declaredName(port *corev1.ServicePort) string {
	if port.Protocol == corev1.ProtocolUDP {
		return "udp"
	}
	name := port.Name
	if port.AppProtocol != nil {
		name = *port.AppProtocol
		if standardNames[name] != "" {
			return standardNames[name]
		}
	}
	if strings.HasPrefix(strings.ToLower(name), grpcWeb) {
		return grpcWeb
	}
	prefix, _, _ := strings.Cut(name, "-")
	return prefix
}
