package gatewayapi

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/wrapperspb"
	networking "istio.io/api/networking/v1alpha3"
	gw "sigs.k8s.io/gateway-api/apis/v1"
)

func number(n int) string { return strconv.Itoa(n) }

// filter does what a rule's filter asks for to its route. A filter that istiod does
// not know drops all of the object's routes (GWA-36).
func (b *backends) filter(f *gw.HTTPRouteFilter, out *networking.HTTPRoute) error {
	onlyHTTP := b.kind == httpRoute
	switch {
	case f.Type == gw.HTTPRouteFilterRequestHeaderModifier, f.Type == gw.HTTPRouteFilterResponseHeaderModifier:
		headers, err := b.headers(f, out.Headers)
		out.Headers = headers
		return err
	case f.Type == gw.HTTPRouteFilterRequestMirror && f.RequestMirror != nil:
		return b.mirror(f.RequestMirror, out)
	case f.Type == gw.HTTPRouteFilterRequestRedirect && onlyHTTP && f.RequestRedirect != nil:
		out.Redirect = redirect(f.RequestRedirect)
	case f.Type == gw.HTTPRouteFilterURLRewrite && onlyHTTP && f.URLRewrite != nil:
		out.Rewrite = rewrite(f.URLRewrite)
	case f.Type == gw.HTTPRouteFilterCORS && onlyHTTP && b.Behaviours.CORS && f.CORS != nil:
		out.CorsPolicy = b.cors(f.CORS)
	default:
		return fmt.Errorf("istiod does not support filter %s for %ss", f.Type, b.kind)
	}
	return nil
}

// headers adds what a filter does to the headers of requests or responses.
func (b *backends) headers(f *gw.HTTPRouteFilter, to *networking.Headers) (*networking.Headers, error) {
	var change *gw.HTTPHeaderFilter
	switch f.Type {
	case gw.HTTPRouteFilterRequestHeaderModifier:
		change = f.RequestHeaderModifier
	case gw.HTTPRouteFilterResponseHeaderModifier:
		change = f.ResponseHeaderModifier
	default:
		return to, fmt.Errorf("istiod does not support filter %s for backends", f.Type)
	}
	if change == nil {
		return to, nil
	}
	for _, list := range [][]gw.HTTPHeader{change.Set, change.Add} {
		for _, h := range list {
			if b.Behaviours.HeaderValues && strings.ContainsFunc(h.Value, func(r rune) bool { return r < ' ' && r != '\t' || r == 0x7f }) {
				return to, fmt.Errorf("the value of header %s contains a control character, which HTTP does not allow", h.Name)
			}
		}
	}
	if to == nil {
		to = &networking.Headers{}
	}
	operations := &networking.Headers_HeaderOperations{Add: byName(change.Add), Set: byName(change.Set), Remove: change.Remove}
	if f.Type == gw.HTTPRouteFilterRequestHeaderModifier {
		to.Request = operations
	} else {
		to.Response = operations
	}
	return to, nil
}

// byName: of headers with one name, whatever its case, the first counts.
func byName(list []gw.HTTPHeader) map[string]string {
	if len(list) == 0 {
		return nil
	}
	out := map[string]string{}
	for _, h := range list {
		name := strings.ToLower(string(h.Name))
		if _, has := out[name]; !has {
			out[name] = h.Value
		}
	}
	return out
}

// mirror: where a mirror leads nowhere, it is left out of an HTTPRoute, and a
// GRPCRoute is dropped (GWA-36, GWA-37).
func (b *backends) mirror(f *gw.HTTPRequestMirrorFilter, out *networking.HTTPRoute) error {
	to, err := b.destination(&f.BackendRef)
	if err != nil || b.missing(&f.BackendRef, to) {
		if b.kind == httpRoute && b.Behaviours.LenientMirrors {
			return nil
		}
		return fmt.Errorf("mirror backend %s is missing or needs a ReferenceGrant", f.BackendRef.Name)
	}
	policy := &networking.HTTPMirrorPolicy{Destination: to}
	switch {
	case f.Fraction != nil:
		policy.Percentage = &networking.Percent{Value: 100 * float64(f.Fraction.Numerator) / float64(max(1, or(f.Fraction.Denominator, 100)))}
	case f.Percent != nil:
		policy.Percentage = &networking.Percent{Value: float64(*f.Percent)}
	}
	out.Mirrors = append(out.Mirrors, policy)
	return nil
}

// redirect: the port is the request's, or that of the scheme which is asked for.
func redirect(f *gw.HTTPRequestRedirectFilter) *networking.HTTPRedirect {
	out := &networking.HTTPRedirect{
		RedirectCode: uint32(or(f.StatusCode, 302)), Authority: string(or(f.Hostname, "")), Scheme: or(f.Scheme, ""),
	}
	switch {
	case f.Port != nil:
		out.RedirectPort = &networking.HTTPRedirect_Port{Port: uint32(*f.Port)}
	case f.Scheme != nil:
		out.RedirectPort = &networking.HTTPRedirect_DerivePort{DerivePort: networking.HTTPRedirect_FROM_PROTOCOL_DEFAULT}
	default:
		out.RedirectPort = &networking.HTTPRedirect_DerivePort{DerivePort: networking.HTTPRedirect_FROM_REQUEST_PORT}
	}
	if f.Path != nil {
		if f.Path.Type == gw.FullPathHTTPPathModifier {
			out.Uri = or(f.Path.ReplaceFullPath, "")
		} else {
			out.PrefixRewrite = or(f.Path.ReplacePrefixMatch, "")
		}
	}
	return out
}

// rewrite is nil where nothing is rewritten.
func rewrite(f *gw.HTTPURLRewriteFilter) *networking.HTTPRewrite {
	out := &networking.HTTPRewrite{Authority: string(or(f.Hostname, ""))}
	switch {
	case f.Path == nil:
		if out.Authority == "" {
			return nil
		}
	case f.Path.Type == gw.FullPathHTTPPathModifier:
		out.UriRegexRewrite = &networking.RegexRewrite{Match: "/.*", Rewrite: or(f.Path.ReplaceFullPath, "")}
	default:
		if out.Uri = strings.TrimSuffix(or(f.Path.ReplacePrefixMatch, ""), "/"); out.Uri == "" {
			out.Uri = "/"
		}
	}
	return out
}

// anyOrigin matches what a browser can send as Origin: a scheme, a host, a port.
const anyOrigin = `^[a-zA-Z][a-zA-Z0-9+.-]*://[^/\s?#]+$`

func (b *backends) cors(f *gw.HTTPCORSFilter) *networking.CorsPolicy {
	out := &networking.CorsPolicy{
		AllowMethods: texts(f.AllowMethods), AllowHeaders: texts(f.AllowHeaders), ExposeHeaders: texts(f.ExposeHeaders),
	}
	if b.Behaviours.CORSWildcards {
		out.UnmatchedPreflights = networking.CorsPolicy_IGNORE
	}
	for _, origin := range texts(f.AllowOrigins) {
		before, after, wildcard := strings.Cut(origin, "*")
		switch {
		case origin == "":
		case !wildcard || !b.Behaviours.CORSWildcards:
			out.AllowOrigins = append(out.AllowOrigins, exact(origin))
		case origin == "*":
			out.AllowOrigins = append(out.AllowOrigins, regex(anyOrigin))
		case after == "":
			out.AllowOrigins = append(out.AllowOrigins, prefix(before))
		default:
			out.AllowOrigins = append(out.AllowOrigins, regex("^"+strings.ReplaceAll(regexp.QuoteMeta(origin), `\*`, ".*")+"$"))
		}
	}
	if or(f.AllowCredentials, false) {
		out.AllowCredentials = wrapperspb.Bool(true)
	}
	if f.MaxAge > 0 {
		out.MaxAge = durationpb.New(time.Duration(f.MaxAge) * time.Second)
	}
	return out
}
