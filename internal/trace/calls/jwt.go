package calls

import (
	"cmp"
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"time"

	jwtv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/jwt_authn/v3"
)

// Words of Envoy's for a token that does not do.
const (
	missing       = "Jwt is missing"
	malformed     = "Jwt is not in the form of Header.Payload.Signature with two dots and 3 sections"
	wrongIssuer   = "Jwt issuer is not configured"
	wrongAudience = "Audiences in Jwt are not allowed"
	expired       = "Jwt is expired"
	notYetValid   = "Jwt not yet valid"
	forged        = "Jwt verification fails"
)

// tokens runs the JWT filter. It checks a token's claims and assumes that its signature is valid (Envoy
// source/extensions/filters/http/jwt_authn).
func (w *walk) tokens(t trail, step Step, config *jwtv3.JwtAuthentication, r *request) (trail, bool) {
	if config.GetBypassCorsPreflight() && r.method == "OPTIONS" && r.headers["origin"] != "" && r.headers["access-control-request-method"] != "" {
		return t, false
	}
	for _, rule := range config.GetRules() {
		v, _ := w.matches(rule.GetMatch(), r)
		if v == no {
			continue
		}
		requires := rule.GetRequires()
		if name := rule.GetRequirementName(); name != "" {
			requires = config.GetRequirementMap()[name]
		}
		auth := &authenticator{proxy: w.proxy, providers: config.GetProviders(), request: r, supplied: r.supplied}
		removeClaimHeaders(config, r)
		problem := auth.check(requires)
		t.effects.RemovedTokenIssuer = auth.removedIssuer
		for _, cluster := range auth.keyClusters {
			t.effects.KeyFetches = append(slices.Clip(t.effects.KeyFetches), KeyFetch{len(t.steps), cluster})
		}
		switch {
		case v == maybe:
			w.unjudged(t.step(step), "match of "+step.Name)
			return t, true
		case problem == "":
			return t.step(step), false
		}
		step.Note = problem
		status := http.StatusUnauthorized
		if problem == wrongAudience {
			status = http.StatusForbidden
		}
		w.end(t.step(step), Outcome{Fate: Refused, Status: status, Details: "jwt_authn_access_denied{" + strings.ReplaceAll(problem, " ", "_") + "}"})
		w.refuse(r, nil, "")
		return t, true
	}
	return t, false
}

// clears tells whether the route is looked for anew once there is a token.
func clears(config *jwtv3.JwtAuthentication) bool {
	for _, p := range config.GetProviders() {
		if p.GetClearRouteCache() {
			return true
		}
	}
	return false
}

type authenticator struct {
	proxy         *Proxy
	providers     map[string]*jwtv3.JwtProvider
	request       *request
	supplied      *SuppliedHeaders // as the filter received them
	removedIssuer string           // of a verified token that is not forwarded
	keyClusters   []string         // of the remote JWKS of the verified tokens
}

// check returns Envoy's error for a requirement, or "" (Envoy jwt_authn/verifier.cc).
func (a *authenticator) check(requires *jwtv3.JwtRequirement) string {
	switch kind := requires.GetRequiresType().(type) {
	case *jwtv3.JwtRequirement_ProviderName:
		return a.verify(a.providers[kind.ProviderName], nil)
	case *jwtv3.JwtRequirement_ProviderAndAudiences:
		return a.verify(a.providers[kind.ProviderAndAudiences.GetProviderName()], kind.ProviderAndAudiences.GetAudiences())
	case *jwtv3.JwtRequirement_RequiresAll:
		problem := ""
		for _, each := range kind.RequiresAll.GetRequirements() {
			problem = cmp.Or(problem, a.check(each))
		}
		return problem
	case *jwtv3.JwtRequirement_RequiresAny:
		return a.checkAny(kind.RequiresAny.GetRequirements())
	}
	return ""
}

func (a *authenticator) checkAny(list []*jwtv3.JwtRequirement) string {
	problem, allowMissing, allowFailed := missing, false, false
	if slices.ContainsFunc(list, func(r *jwtv3.JwtRequirement) bool { return r.GetAllowMissingOrFailed() != nil }) {
		defer func(needed []string) { a.keyClusters = needed }(a.keyClusters) // the request also passes without the keys
	}
	for _, each := range list {
		switch {
		case each.GetAllowMissing() != nil:
			allowMissing = true
		case each.GetAllowMissingOrFailed() != nil:
			allowFailed = true
		default:
			if problem = telling(problem, a.check(each)); problem == "" {
				return ""
			}
		}
	}
	if allowFailed || allowMissing && problem == missing {
		return ""
	}
	return problem
}

// telling is which of two problems of one request is answered: a token of another issuer is
// no more than none for a provider.
func telling(x, y string) string {
	if x == "" || y == missing || y == wrongIssuer && x != missing {
		return x
	}
	return y
}

// verify checks every token of a provider, starting with the last one (Envoy jwt_authn/authenticator.cc).
func (a *authenticator) verify(p *jwtv3.JwtProvider, audiences []string) string {
	tokens := a.request.tokensFor(p)
	if len(tokens) == 0 {
		a.supplyToken(p)
		return missing
	}
	for _, found := range slices.Backward(tokens) {
		if problem := a.verifyToken(p, audiences, found); problem != "" {
			return problem
		}
	}
	return ""
}

// verifyToken checks one token, and passes its claims to later filters.
func (a *authenticator) verifyToken(p *jwtv3.JwtProvider, audiences []string, found foundToken) string {
	token, problem := parseToken(found.text)
	if problem != "" {
		return problem
	}
	claims := token.claims
	if issuer, _ := claims["iss"].(string); p.GetIssuer() != "" && issuer != p.GetIssuer() {
		return wrongIssuer
	}
	if problem := checkValidity(p, claims, time.Now()); problem != "" {
		return problem
	}
	if audiences == nil {
		audiences = p.GetAudiences()
	}
	if len(audiences) > 0 && !hasAudience(claims, audiences) {
		return wrongAudience
	}
	if token.altered || keyless(p) {
		return forged
	}
	if remote := p.GetRemoteJwks(); remote != nil {
		a.keyClusters = append(a.keyClusters, remote.GetHttpUri().GetCluster())
	}
	addClaimHeaders(p, token, a.request)
	if key := p.GetPayloadInMetadata(); key != "" {
		for _, claim := range p.GetNormalizePayloadInMetadata().GetSpaceDelimitedClaims() {
			if list, ok := claims[claim].(string); ok {
				claims[claim] = words(strings.Fields(list))
			}
		}
		a.request.leave(jwtFilter, map[string]any{key: claims})
	}
	switch {
	case p.GetForward():
	case found.header != "":
		delete(a.request.headers, found.header)
		a.removedIssuer = p.GetIssuer()
	case found.parameter != "":
		a.request.removeParameter(found.parameter)
		a.removedIssuer = p.GetIssuer()
	}
	return ""
}

// keyless tells of a provider whose keys are those of nobody: of RSA, without a modulus.
func keyless(p *jwtv3.JwtProvider) bool {
	type key struct{ Kty, N string }
	var set struct{ Keys []key }
	return json.Unmarshal([]byte(p.GetLocalJwks().GetInlineString()), &set) == nil && len(set.Keys) > 0 &&
		!slices.ContainsFunc(set.Keys, func(k key) bool { return k.Kty != "RSA" || k.N != "" })
}

// words is a claim as a list of its strings.
func words(claim any) (out []any) {
	switch claim := claim.(type) {
	case string:
		return []any{claim}
	case []string:
		for _, s := range claim {
			out = append(out, s)
		}
	case []any:
		for _, each := range claim {
			if s, ok := each.(string); ok {
				out = append(out, s)
			}
		}
	}
	return out
}
