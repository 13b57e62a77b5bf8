package coverage

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// unverifiable lists the fields whose correct value depends on something outside any manifest. No input could complete the
// analysis, so blocking would fail every certificate rotation. Each pattern is matched against "path=new value".
var unverifiable = []struct {
	field  *regexp.Regexp
	advice string
}{
	{regexp.MustCompile(`^[^=]*\.(credentialName|caCertCredentialName|certificateRefs|caCertificate|(server|client)Certificate)`),
		"mesh-audit does not read Secrets or certificate files. " +
			"Check that the certificate exists, covers the same hosts and is trusted by peers."},
	{regexp.MustCompile(`^[^=]*\.jwks`), "mesh-audit does not verify JWT signatures. " +
		"Check that the JWKS contains the keys of all tokens in use."},
	{regexp.MustCompile(`^[^=]*\.(tls\.sni|subjectAltNames|validation\.hostname|verifyCertificate)`),
		"mesh-audit does not read certificates. Check that the peer's certificate matches the new TLS setting."},
	{regexp.MustCompile(`^[^=]*\.(m(in|ax)ProtocolVersion|cipherSuites)`),
		"TLS negotiation is not simulated. Check that all clients support the new settings."},
	{regexp.MustCompile(`^spec\.[^=]*\.proxyProtocol`), "Connections fail unless the server expects the same PROXY protocol setting."},
	{regexp.MustCompile(`\.insecureSkipVerify=true$`), "Proxies no longer verify the peer's certificate."},
	{regexp.MustCompile(`^[^=]*\.(corsPolicy|cors)\.allow(Methods|Headers|Credentials)[^=]*=(false)?$`),
		"A value was removed from the CORS policy. Browsers will block cross-origin requests that rely on that value."},
}

// checkUnverifiable adds a warning for each edit that can cause an outage although every traced request keeps its outcome.
func (c *Comparison) checkUnverifiable() {
	d := c.Diff
	for i := range c.edits {
		in := &c.edits[i]
		for _, u := range unverifiable {
			if j := slices.IndexFunc(in.Fields, func(f result.FieldChange) bool { return u.field.MatchString(f.Path + "=" + f.After) }); j >= 0 {
				c.warn(in.Ref(), in.Fields[j].Path+" changed. "+u.advice)
			}
		}
	}
	togglesProxyProtocol := func(f result.FieldChange) bool {
		return strings.Contains(f.Before, "proxy_protocol") != strings.Contains(f.After, "proxy_protocol")
	}
	for i := range d.Changes {
		if change := &d.Changes[i]; slices.ContainsFunc(change.Content, togglesProxyProtocol) && !c.tracesBalancers(change.Resource) {
			c.warn(result.Ref{}, "The PROXY protocol is turned on or off for "+change.Resource+
				". Connections fail unless the load balancer or server at the other end makes the same change.")
			break
		}
	}
}

// tracesBalancers reports whether the input shows the load balancer of every gateway that has a listener's port.
func (c *Comparison) tracesBalancers(listener string) (traced bool) {
	for gateway, point := range c.Head.GatewayEntryPoints {
		if strings.HasSuffix(listener, fmt.Sprint("_", point.TargetPort)) {
			if b := c.Head.Balancer(gateway, point); b == nil || b.Product == "" {
				return false
			}
			traced = true
		}
	}
	return traced
}
