package filter

import (
	"cmp"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	jwtv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/jwt_authn/v3"
	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/emptypb"
	security "istio.io/api/security/v1beta1"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/run"
)

// placeholderBytes is the length of the key set that istiod sends while it could
// not fetch a jwksUri: a public key that fits no private one (Istio
// pilot/pkg/model/jwks_resolver.go PublicOnlyJwks).
const placeholderBytes = 426

// FetchedKeys is as long as a key set that istiod fetches.
func (b *Builder) FetchedKeys() string {
	return strings.Repeat("k", cmp.Or(b.View.KeySetBytes, placeholderBytes))
}

// FetchedSets counts the rules whose keys istiod fetches and inlines.
func (b *Builder) FetchedSets(rules []*security.JWTRule) (n int) {
	for _, r := range rules {
		if _, remote := b.keyCluster(r.GetJwksUri()); r.GetJwksUri() != "" && !remote && (r.GetJwks() == "" || b.remoteKeys()) {
			n++
		}
	}
	return n
}

// remoteKeys reports whether proxies fetch keys where they can (FLAG-22).
func (b *Builder) remoteKeys() bool {
	mode := b.View.Flags.RemoteJWKS
	return mode == "hybrid" || mode == "true" || mode == "envoy"
}

// keyCluster is the cluster from which a proxy fetches the keys of a uri itself;
// false: istiod fetches and inlines them.
func (b *Builder) keyCluster(uri string) (string, bool) {
	if uri == "" || !b.remoteKeys() {
		return "", false
	}
	host, port := keyServer(uri)
	_, cluster, ok := b.providerCluster(host, uint32(port))
	if !ok && b.View.Flags.RemoteJWKS == "envoy" {
		return envoy.OutboundCluster(port, "", host), true
	}
	return cluster, ok
}

// JWKSCluster returns the cluster from which proxies fetch a jwksUri. remote is false if istiod fetches the keys instead.
func JWKSCluster(view *mesh.View, uri string) (cluster string, remote bool) {
	return (&Builder{Run: &run.Run{View: view}}).keyCluster(uri)
}

// jwtFilter checks the tokens of the RequestAuthentications that apply; nil:
// none does (Istio pilot/pkg/security/authn/policy_applier.go).
func (b *Builder) jwtFilter(p *mesh.Proxy, svc *mesh.Service) *hcmv3.HttpFilter {
	rules := b.jwtRules(p, svc)
	if len(rules) == 0 {
		return nil
	}
	config := &jwtv3.JwtAuthentication{Providers: map[string]*jwtv3.JwtProvider{}, BypassCorsPreflight: true}
	var each, any []*jwtv3.JwtRequirement
	required := false // a token that must be there: no other can stand for it
	for i, rule := range rules {
		name := "origins-" + strconv.Itoa(i)
		config.Providers[name] = b.jwtProvider(rule, p.Kind != mesh.SidecarProxy)
		own := &jwtv3.JwtRequirement{RequiresType: &jwtv3.JwtRequirement_ProviderName{ProviderName: name}}
		if rule.GetPresence() == security.JWTRule_REQUIRED {
			required = true
			each = append(each, own)
			continue
		}
		each = append(each, anyRequirement([]*jwtv3.JwtRequirement{
			own, {RequiresType: &jwtv3.JwtRequirement_AllowMissing{AllowMissing: &emptypb.Empty{}}},
		}))
		any = append(any, own)
	}
	requires := each[0]
	if len(each) > 1 {
		requires = &jwtv3.JwtRequirement{RequiresType: &jwtv3.JwtRequirement_RequiresAll{
			RequiresAll: &jwtv3.JwtRequirementAndList{Requirements: each},
		}}
		if !required {
			requires = anyRequirement(append(any, requires))
		}
	}
	config.Rules = []*jwtv3.RequirementRule{{
		Match:           &routev3.RouteMatch{PathSpecifier: &routev3.RouteMatch_Prefix{Prefix: "/"}},
		RequirementType: &jwtv3.RequirementRule_Requires{Requires: requires},
	}}
	return envoy.HTTPFilter(envoy.JWTAuthn, envoy.ToAny(config))
}

// jwtRules are the rules of the namespace's policies, then the root
// namespace's, by issuer.
func (b *Builder) jwtRules(p *mesh.Proxy, svc *mesh.Service) []*security.JWTRule {
	if b.View.Policies == nil {
		return nil
	}
	var rules []*security.JWTRule
	for _, namespace := range lookedInto(p.Namespace, b.View.RootNamespace, namespaceOf(svc)) {
		for _, policy := range b.View.Policies.RequestAuthentications {
			if policy.Namespace == namespace && scope.AttachesForService(policy.Spec, namespace, p, svc) {
				rules = append(rules, policy.Spec.GetJwtRules()...)
			}
		}
	}
	rules = slices.DeleteFunc(rules, func(r *security.JWTRule) bool { return r == nil })
	slices.SortStableFunc(rules, func(x, y *security.JWTRule) int { return cmp.Compare(x.GetIssuer(), y.GetIssuer()) })
	return rules
}

func anyRequirement(list []*jwtv3.JwtRequirement) *jwtv3.JwtRequirement {
	return &jwtv3.JwtRequirement{RequiresType: &jwtv3.JwtRequirement_RequiresAny{
		RequiresAny: &jwtv3.JwtRequirementOrList{Requirements: list},
	}}
}

func (b *Builder) jwtProvider(rule *security.JWTRule, clearRouteCache bool) *jwtv3.JwtProvider {
	claims := append([]string{"permission", "scope"}, rule.GetSpaceDelimitedClaims()...)
	slices.Sort(claims)
	provider := &jwtv3.JwtProvider{
		Issuer:               rule.GetIssuer(),
		Audiences:            rule.GetAudiences(),
		Forward:              rule.GetForwardOriginalToken(),
		ForwardPayloadHeader: rule.GetOutputPayloadToHeader(),
		PayloadInMetadata:    "payload",
		NormalizePayloadInMetadata: &jwtv3.JwtProvider_NormalizePayload{
			SpaceDelimitedClaims: slices.Compact(claims),
		},
		ClearRouteCache: clearRouteCache,
		FromParams:      rule.GetFromParams(),
		FromCookies:     rule.GetFromCookies(),
	}
	for _, c := range rule.GetOutputClaimToHeaders() {
		provider.ClaimToHeaders = append(provider.ClaimToHeaders, &jwtv3.JwtClaimToHeader{HeaderName: c.GetHeader(), ClaimName: c.GetClaim()})
	}
	for _, h := range rule.GetFromHeaders() {
		provider.FromHeaders = append(provider.FromHeaders, &jwtv3.JwtHeader{Name: h.GetName(), ValuePrefix: h.GetPrefix()})
	}
	b.setKeys(provider, rule)
	return provider
}

// setKeys says where the keys come from: inline, which istiod fetches, or from
// the uri, which the proxy fetches (FLAG-22).
func (b *Builder) setKeys(provider *jwtv3.JwtProvider, rule *security.JWTRule) {
	uri, keys := rule.GetJwksUri(), rule.GetJwks()
	if cluster, remote := b.keyCluster(uri); remote {
		timeout := rule.GetTimeout()
		if timeout == nil {
			timeout = &durationpb.Duration{Seconds: 5}
		}
		provider.JwksSourceSpecifier = &jwtv3.JwtProvider_RemoteJwks{RemoteJwks: &jwtv3.RemoteJwks{
			HttpUri: &corev3.HttpUri{
				Uri:              uri,
				HttpUpstreamType: &corev3.HttpUri_Cluster{Cluster: cluster},
				Timeout:          timeout,
			},
			CacheDuration: &durationpb.Duration{Seconds: 300},
		}}
		return
	}
	if uri != "" && b.remoteKeys() {
		keys = ""
	}
	if host, _, known := b.View.KeylessHost(uri); keys == "" && host != "" && known {
		keys = fmt.Sprintf("%-*s", placeholderBytes, `{"keys":[{"kty":"RSA"}]}`) // a key that fits no token
	} else if keys == "" {
		keys = b.FetchedKeys()
	}
	provider.JwksSourceSpecifier = &jwtv3.JwtProvider_LocalJwks{LocalJwks: &corev3.DataSource{
		Specifier: &corev3.DataSource_InlineString{InlineString: keys},
	}}
}

// keyServer is the host and port of a jwksUri.
func keyServer(uri string) (host string, port int) {
	u, err := url.Parse(uri)
	if err != nil {
		return "", 0
	}
	port = 80
	if u.Scheme == "https" {
		port = 443
	}
	if n, err := strconv.Atoi(u.Port()); err == nil {
		port = n
	}
	return u.Hostname(), port
}
