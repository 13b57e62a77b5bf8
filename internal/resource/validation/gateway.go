package validation

import (
	"strings"

	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/internal/resource/hostname"
)

func (c *checker) gateway(at *path, s *networking.Gateway, name string) {
	made := c.annotations[gatewaySemantics] == "gateway"
	if !made {
		c.label(field("metadata").key("name"), name)
	}
	if len(s.GetServers()) == 0 {
		c.refuse(at.key("servers"), "the value must not be empty")
	}
	names := map[string]bool{}
	for i, server := range s.GetServers() {
		at := at.key("servers").item(i)
		c.server(at, server, made)
		if port := server.GetPort(); port != nil {
			if names[port.GetName()] {
				c.refuse(at.key("port").key("name"), "port name %q is used by more than one Gateway server", port.GetName())
			}
			names[port.GetName()] = true
		}
	}
}

func (c *checker) server(at *path, s *networking.Server, made bool) {
	if len(s.GetHosts()) == 0 {
		c.refuse(at.key("hosts"), "the value must not be empty")
	}
	for i, host := range s.GetHosts() {
		c.gatewayHost(at.key("hosts").item(i), host, made)
	}
	c.serverPort(at.key("port"), s.GetPort(), s.GetBind())
	c.bind(at.key("bind"), s.GetBind(), s.GetPort().GetNumber())
	c.serverTLS(at.key("tls"), s.GetTls())
	t := s.GetTls()
	through := t.GetMode() == networking.ServerTLSSettings_PASSTHROUGH || t.GetMode() == networking.ServerTLSSettings_AUTO_PASSTHROUGH
	switch p := protocolOf(s.GetPort().GetProtocol()); {
	case p == unknownProtocol:
	case p == tlsProtocol && t == nil:
		c.refuse(at.key("tls"), "TLS settings are required for protocol %s", s.GetPort().GetProtocol())
	case p == tlsProtocol, t == nil:
	case p != httpProtocol, !through, t.GetCaCertificates()+t.GetPrivateKey()+t.GetServerCertificate() != "":
		c.refuse(at.key("tls"), "protocol %s does not support TLS settings", s.GetPort().GetProtocol())
	}
}

func (c *checker) gatewayHost(at *path, host string, made bool) {
	namespace, name, found := strings.Cut(host, "/")
	if !found {
		namespace, name = "*", host
	}
	if namespace != "*" && namespace != "." && !domainLabel(namespace) && (namespace != "~" || !made) {
		c.refuse(at, "%q is not a valid namespace name", namespace)
	}
	if isAddress(name) && strings.Contains(name, ".") {
		return
	}
	c.fullHost(at, name)
}

// fullHost checks a host name that is not relative to a namespace.
func (c *checker) fullHost(at *path, name string) {
	switch {
	case name != "*" && !strings.Contains(name, "."):
		c.refuse(at, "host %q is a short name; use a fully qualified name or a wildcard", name)
	case !c.wildcardDomain(at, name):
	case hostname.IsWildcard(name) && name != "*" && !strings.HasPrefix(name, "*."):
		c.refuse(at, "host %q: the wildcard * must replace a complete DNS label, as in *.example.com", name)
	}
}

func (c *checker) serverPort(at *path, p *networking.Port, bind string) {
	if p == nil {
		c.refuse(at, "a value is required")
		return
	}
	if protocolOf(p.GetProtocol()) == unknownProtocol {
		c.refuse(at.key("protocol"), "%q is not a supported protocol", p.GetProtocol())
	}
	if p.GetNumber() > 0 || !strings.HasPrefix(bind, unixPrefix) {
		c.port(at.key("number"), int64(p.GetNumber()))
	}
	if p.GetTargetPort() > 0 { // still refused
		c.refuse(at.key("targetPort"), "targetPort is not allowed, because it has no effect on gateways")
	}
	if p.GetName() == "" {
		c.refuse(at.key("name"), "a value is required")
	}
}

func (c *checker) bind(at *path, bind string, port uint32) {
	switch {
	case strings.HasPrefix(bind, unixPrefix):
		c.unixSocket(at, bind)
		if port != 0 {
			c.refuse(at, "a Unix domain socket requires port 0, not %d", port)
		}
	case bind != "":
		c.address(at, bind)
	}
}

// serverTLS checks which certificates go with which mode.
func (c *checker) serverTLS(at *path, t *networking.ServerTLSSettings) {
	if t == nil {
		return
	}
	for i, name := range t.GetAlpnProtocols() {
		if name == "" || len(name) > 255 || strings.Contains(name, ",") {
			c.refuse(at.key("alpnProtocols").item(i), "ALPN value %q must be a single protocol name of 1 to 255 characters", name)
		}
	}
	named := t.GetCredentialName() != "" || len(t.GetCredentialNames()) > 0
	if t.GetMode() == networking.ServerTLSSettings_ISTIO_MUTUAL {
		if named || len(t.GetTlsCertificates()) > 0 || t.GetServerCertificate()+t.GetPrivateKey()+t.GetCaCertificates() != "" {
			c.refuse(at.key("mode"), "ISTIO_MUTUAL cannot be combined with custom certificates")
		}
		return
	}
	sources := 0
	for _, has := range []bool{
		t.GetServerCertificate() != "" && t.GetPrivateKey() != "", t.GetCredentialName() != "", len(t.GetCredentialNames()) > 0,
		len(t.GetTlsCertificates()) > 0,
	} {
		if has {
			sources++
		}
	}
	if sources > 1 {
		c.refuse(at, "only one certificate source can be set: credentialName, credentialNames, tlsCertificates, "+
			"or serverCertificate with privateKey")
		c.problems[len(c.problems)-1].SinceMinor = 27
	}
	mutual := t.GetMode() == networking.ServerTLSSettings_MUTUAL || t.GetMode() == networking.ServerTLSSettings_OPTIONAL_MUTUAL
	simple := t.GetMode() == networking.ServerTLSSettings_SIMPLE
	if (simple || mutual) && named {
		return
	}
	if mutual && t.GetCaCertificates() == "" {
		c.refuse(at.key("caCertificates"), "CA certificates are required for TLS mode %s", t.GetMode())
	}
	if simple || mutual {
		c.serverCertificates(at, t)
	}
	if simple && t.GetCaCrl() != "" {
		c.refuse(at.key("caCrl"), "a certificate revocation list is not allowed with TLS mode SIMPLE")
	}
}

func (c *checker) serverCertificates(at *path, t *networking.ServerTLSSettings) {
	for i, pair := range t.GetTlsCertificates() {
		if pair.GetServerCertificate() == "" || pair.GetPrivateKey() == "" {
			c.refuse(at.key("tlsCertificates").item(i), "both serverCertificate and privateKey are required")
		}
	}
	if len(t.GetTlsCertificates()) == 0 && (t.GetServerCertificate() == "" || t.GetPrivateKey() == "") {
		c.refuse(at, "TLS mode %s needs a certificate: set credentialName, or serverCertificate with privateKey", t.GetMode())
	}
}
