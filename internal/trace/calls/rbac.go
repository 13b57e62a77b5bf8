package calls

import (
	"fmt"
	"net/netip"
	"regexp"
	"strings"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	rbacv3 "github.com/envoyproxy/go-control-plane/envoy/config/rbac/v3"
	templatev3 "github.com/envoyproxy/go-control-plane/envoy/extensions/path/match/uri_template/v3"
	tlsv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/transport_sockets/tls/v3"
	matcherv3 "github.com/envoyproxy/go-control-plane/envoy/type/matcher/v3"
)

type nameMatcher = matcherv3.StringMatcher

// accepted are the names that the other side's certificate may have; none: any.
func accepted(c *tlsv3.CommonTlsContext) (out []*nameMatcher) {
	context := c.GetValidationContext()
	if combined := c.GetCombinedValidationContext(); combined != nil {
		context = combined.GetDefaultValidationContext()
	}
	for _, typed := range context.GetMatchTypedSubjectAltNames() {
		out = append(out, typed.GetMatcher())
	}
	return append(out, context.GetMatchSubjectAltNames()...)
}

// policies tells whether a policy of the rules matches, and which: the first by
// name, as in Envoy (source/extensions/filters/common/rbac/engine_impl.cc).
func (w *walk) policies(rules *rbacv3.RBAC, r *request) (verdict, string) {
	v, which := no, ""
	index := w.proxy.policyIndex(rules)
	for _, i := range index.candidates(r.orEmpty().authority, w.policyPath(r.orEmpty())) {
		name := index.names[i]
		p := rules.GetPolicies()[name]
		holds := min(
			anyOf(p.GetPermissions(), func(p *rbacv3.Permission) verdict { return w.permits(p, r) }),
			anyOf(p.GetPrincipals(), func(p *rbacv3.Principal) verdict { return w.identifies(p, r) }))
		if p.GetCondition() != nil || p.GetCheckedCondition() != nil {
			holds = min(holds, maybe)
		}
		if holds > v {
			v, which = holds, name
		}
		if v == yes {
			break
		}
	}
	return v, which
}

// permits matches what is called (Envoy source/extensions/filters/common/rbac/matchers.cc).
func (w *walk) permits(p *rbacv3.Permission, r *request) verdict {
	each := func(p *rbacv3.Permission) verdict { return w.permits(p, r) }
	port := int32(w.call.Destination.Port())
	switch p := p.GetRule().(type) {
	case *rbacv3.Permission_AndRules:
		return allOf(p.AndRules.GetRules(), each)
	case *rbacv3.Permission_OrRules:
		return anyOf(p.OrRules.GetRules(), each)
	case *rbacv3.Permission_NotRule:
		return each(p.NotRule).not()
	case *rbacv3.Permission_Any:
		return is(p.Any)
	case *rbacv3.Permission_Header:
		return w.proxy.eachHeader(p.Header, r.orEmpty(), rbacMatchesEachValue)
	case *rbacv3.Permission_UrlPath:
		return w.path(p.UrlPath, r)
	case *rbacv3.Permission_DestinationIp:
		return is(inRange(p.DestinationIp, w.call.Destination.Addr()))
	case *rbacv3.Permission_DestinationPort:
		return is(p.DestinationPort == uint32(port))
	case *rbacv3.Permission_DestinationPortRange:
		return is(port >= p.DestinationPortRange.GetStart() && port < p.DestinationPortRange.GetEnd())
	case *rbacv3.Permission_RequestedServerName:
		return w.proxy.text(p.RequestedServerName, w.sni)
	case *rbacv3.Permission_Metadata:
		return w.requestMetadata(p.Metadata, r.orEmpty())
	case *rbacv3.Permission_UriTemplate:
		return w.proxy.template(p.UriTemplate, w.policyPath(r.orEmpty()))
	}
	return maybe
}

// identifies matches who calls.
func (w *walk) identifies(p *rbacv3.Principal, r *request) verdict {
	each := func(p *rbacv3.Principal) verdict { return w.identifies(p, r) }
	p = withSourceRanges(p)
	if name := tunnelPrincipal(p); name != nil && w.call.Tunnel != nil {
		return w.proxy.text(name, w.call.Tunnel.Identity)
	}
	switch p := p.GetIdentifier().(type) {
	case *rbacv3.Principal_AndIds:
		return allOf(p.AndIds.GetIds(), each)
	case *rbacv3.Principal_OrIds:
		return anyOf(p.OrIds.GetIds(), each)
	case *rbacv3.Principal_NotId:
		return each(p.NotId).not()
	case *rbacv3.Principal_Any:
		return is(p.Any)
	case *rbacv3.Principal_Authenticated_:
		if w.peer == nil || p.Authenticated.GetPrincipalName() == nil {
			return is(w.peer != nil)
		}
		return w.proxy.text(p.Authenticated.GetPrincipalName(), w.peer.Identity)
	case *rbacv3.Principal_DirectRemoteIp:
		if w.call.Tunnel != nil { // the direct peer of an internal listener has no IP address
			return no
		}
		return within(p.DirectRemoteIp, w.call.Source.Addr())
	case *rbacv3.Principal_SourceIp:
		return within(p.SourceIp, w.remote(nil))
	case *rbacv3.Principal_RemoteIp:
		return within(p.RemoteIp, w.remote(r))
	case *rbacv3.Principal_Header:
		return w.proxy.eachHeader(p.Header, r.orEmpty(), rbacMatchesEachValue)
	case *rbacv3.Principal_UrlPath:
		return w.path(p.UrlPath, r)
	case *rbacv3.Principal_Metadata:
		return w.requestMetadata(p.Metadata, r.orEmpty())
	}
	return maybe
}

// ClientAddress is what a call depends on whose client may have any address.
const ClientAddress = "the client's address"

func within(r *corev3.CidrRange, address netip.Addr) verdict {
	if !address.IsValid() {
		return maybe
	}
	return is(inRange(r, address))
}

func (w *walk) path(m *matcherv3.PathMatcher, r *request) verdict {
	if r == nil {
		return no
	}
	return w.proxy.text(m.GetPath(), w.policyPath(r))
}

// policyPath returns the part of the path that policies match.
func (w *walk) policyPath(r *request) string {
	if strings.Contains(r.path, ";") && w.proxy.version().has(parametersOfEachSegment) {
		return w.matchedPath(r)
	}
	return withoutQuery(r.path)
}

// orEmpty is what network filters see: no headers at all.
func (r *request) orEmpty() *request {
	if r == nil {
		return &request{}
	}
	return r
}

const (
	segmentChars = `a-zA-Z0-9\-._~%!$&'()+,;:@=*`
	oneSegment   = "[" + segmentChars + "]+"
	anySegments  = "[" + segmentChars + "/]*"
)

var variable = regexp.MustCompile(`\\\{\w+(=[^}]*)?\\\}|\\\*\\\*|\\\*`)

// template matches a path template.
func (p *Proxy) template(config *corev3.TypedExtensionConfig, path string) verdict {
	text := expression(config)
	if text == "" {
		return maybe
	}
	return p.full(text, withoutQuery(path))
}

// expression is a path template as a regular expression: * is one segment, ** the rest,
// {name=…} the same with a name (Envoy source/extensions/path/uri_template_lib). Empty:
// it is no template.
func expression(config *corev3.TypedExtensionConfig) string {
	m := &templatev3.UriTemplateMatchConfig{}
	if config.GetTypedConfig().UnmarshalTo(m) != nil {
		return ""
	}
	return variable.ReplaceAllStringFunc(regexp.QuoteMeta(m.GetPathTemplate()), func(s string) string {
		format := "%s"
		if name, named := strings.CutPrefix(s, `\{`); named {
			format = "(?P<" + name[:strings.IndexAny(name, `=\`)] + ">%s)"
		}
		if _, pattern, ok := strings.Cut(s, "="); ok {
			s = strings.TrimSuffix(pattern, `\}`)
		}
		s = strings.ReplaceAll(s, `\*\*`, "\x00")
		if strings.HasPrefix(s, `\{`) {
			s = `\*`
		}
		return fmt.Sprintf(format, strings.ReplaceAll(strings.ReplaceAll(s, `\*`, oneSegment), "\x00", anySegments))
	})
}
