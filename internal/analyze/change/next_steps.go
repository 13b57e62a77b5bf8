package change

import (
	"cmp"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// nextSteps say how to decide an unknown outcome that has no advice of its own. Only a test can decide the other reasons.
var nextSteps = map[dataplane.Reason]string{
	dataplane.ServiceNotInInput:       dataplane.SupplyBackend,
	dataplane.EndpointsNotInInput:     "Add the other clusters of the mesh with --remote",
	dataplane.NetworkGatewayUnknown:   "Add the cluster that has the east-west gateway with --remote",
	dataplane.AmbientMode:             "Enable ambient mode in istiod, or add the Istio installation " + effect.ToInput,
	dataplane.DNSProxyRequired:        "Enable DNS proxying for the clients, or check that a DNS server resolves the host",
	dataplane.NodeDNSUnknown:          "Set the pod's dnsPolicy so that it uses the cluster's DNS",
	dataplane.RootCertificateUnknown:  "Add the namespace to discoverySelectors, or disable its sidecar injection",
	dataplane.ProbeMayBeBlocked:       "Allow the kubelet's probes in the NetworkPolicy, or check that the network plugin exempts them",
	dataplane.UndeclaredPort:          "If the application listens on the port, declare it as a containerPort. Otherwise, correct the port",
	dataplane.ProtocolMismatch:        "Check that the clients and the application use the protocol that the port now declares",
	dataplane.ServerFirstStall:        "Declare the port's protocol with appProtocol, or with a name such as tcp-db",
	dataplane.PlaintextToTLSPort:      "Check that the port accepts plaintext, or originate TLS with a DestinationRule",
	dataplane.UpgradeOverHTTP2:        "Keep HTTP/1.1 for the port, or check that the application supports RFC 8441",
	dataplane.PlaintextToGuardedVM:    "Check that the virtual machine's policies need no client identity, or restore mutual TLS",
	dataplane.CertificateNameMismatch: "Check the names in the backend's certificate, or set sni and subjectAltNames in the DestinationRule",
	dataplane.PrivateCertificate:      "Check which CA signed the backend's certificate, and name a private CA in the DestinationRule",
}

// withNextStep completes the message of an outcome, after which nothing may be appended to its text.
// Until then, the text has only the problem.
func withNextStep(outcome result.Outcome) result.Outcome {
	if outcome.Judged {
		return outcome
	}
	message := effect.Problem("%s", outcome.Text).Next("%s", outcome.Message.NextStep)
	outcome.Text = message.String()
	outcome.Message = message.Next("%s", cmp.Or(message.NextStep, nextSteps[outcome.Reason])).GapMessage
	return outcome
}
