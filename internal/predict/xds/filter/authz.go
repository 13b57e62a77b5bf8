package filter

import (
	"maps"
	"slices"
	"strconv"

	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	rbacv3 "github.com/envoyproxy/go-control-plane/envoy/config/rbac/v3"
	httprbacv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/rbac/v3"
	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
	tcprbacv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/rbac/v3"
	"google.golang.org/protobuf/proto"
	security "istio.io/api/security/v1beta1"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/model/trustdomain"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/resource/labelindex"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// Where RBAC filters leave their verdicts (Istio
// pilot/pkg/security/authz/model/model.go).
const (
	shadowResult      = "shadow_engine_result"
	shadowPolicyID    = "shadow_effective_policy_id"
	shadowAllowPrefix = "istio_dry_run_allow_"
	shadowDenyPrefix  = "istio_dry_run_deny_"
	extAuthzPrefix    = "istio_ext_authz_"
	tcpRBACStatPrefix = "tcp."
	customRulePrefix  = "istio-ext-authz"
	routeAllowName    = "istio.authorization.allow"
	routeDenyName     = "istio.authorization.route.deny"
)

type authorizationPolicy = snapshot.Config[*security.AuthorizationPolicy]

// authorizationPolicies are those that apply to a proxy, by action, each in
// istiod's order: the root namespace's first (Istio pilot/pkg/model/authorization.go).
// istiod also looks into the namespace of svc, a service with filter chains of its own, which can be nil.
func (b *Builder) authorizationPolicies(p *mesh.Proxy, svc *mesh.Service) map[security.AuthorizationPolicy_Action][]*authorizationPolicy {
	out := map[security.AuthorizationPolicy_Action][]*authorizationPolicy{}
	if b.View.Policies == nil {
		return out
	}
	for _, namespace := range lookedInto(b.View.RootNamespace, p.Namespace, namespaceOf(svc)) {
		for _, policy := range b.authorizationsIn(namespace).Candidates(p.Labels.Get) {
			if scope.AttachesForService(policy.Spec, namespace, p, svc) {
				action := policy.Spec.GetAction()
				out[action] = append(out[action], policy)
			}
		}
	}
	return out
}

func (b *Builder) authorizationsIn(namespace string) labelindex.Index[*authorizationPolicy] {
	if b.authorizations == nil {
		b.authorizations = map[string]labelindex.Index[*authorizationPolicy]{}
		for _, policy := range b.View.Policies.AuthorizationPolicies {
			var required map[string]string
			if len(scope.TargetRefs(policy.Spec)) == 0 {
				required = policy.Spec.GetSelector().GetMatchLabels()
			}
			b.authorizations[policy.Namespace] = b.authorizations[policy.Namespace].With(policy, required)
		}
	}
	return b.authorizations[namespace]
}

func namespaceOf(svc *mesh.Service) string {
	if svc == nil {
		return ""
	}
	return svc.Namespace
}

// lookedInto are the namespaces, each once, in order, without empty ones.
func lookedInto(namespaces ...string) []string {
	var out []string
	for _, n := range namespaces {
		if n != "" && !slices.Contains(out, n) {
			out = append(out, n)
		}
	}
	return out
}

// policyFilters are the filters of AuthorizationPolicies.
type policyFilters struct {
	customHTTP, rbacHTTP []*hcmv3.HttpFilter
	customTCP, rbacTCP   []*listenerv3.Filter
}

// rbacActions are the actions that Envoy decides itself, in the order of their filters.
var rbacActions = []struct {
	action security.AuthorizationPolicy_Action
	envoy  rbacv3.RBAC_Action
}{
	{security.AuthorizationPolicy_AUDIT, rbacv3.RBAC_LOG},
	{security.AuthorizationPolicy_DENY, rbacv3.RBAC_DENY},
	{security.AuthorizationPolicy_ALLOW, rbacv3.RBAC_ALLOW},
}

func (b *Builder) rbacBuilder(tunneled bool) *rbacBuilder {
	return &rbacBuilder{
		trustDomains: trustdomain.Of(b.View.Config),
		ignoreCase:   caseInsensitive{methods: b.View.Behaviours.AuthzMethodsIgnoreCase, hosts: b.View.Behaviours.AuthzIgnoresCase},
		tunneled:     tunneled,
		addressState: tunneled && b.View.Behaviours.HBONE.SourceAddressState,
	}
}

// policyFilters makes the filters for a proxy; svc is as in authorizationPolicies.
func (b *Builder) policyFilters(p *mesh.Proxy, svc *mesh.Service, tunneled bool) policyFilters {
	var look policyFilters
	policies, r := b.authorizationPolicies(p, svc), b.rbacBuilder(tunneled)
	// A router's routes may have policies of their own, for which these filters are there.
	perRoute, allowed := b.View.Flags.HTTPRouteAuth && p.Kind == mesh.RouterProxy, false
	for _, kind := range rbacActions {
		of := policies[kind.action]
		if len(of) == 0 {
			continue
		}
		http := httpRBAC(r.rules(of, kind.envoy, false))
		if perRoute && kind.envoy == rbacv3.RBAC_ALLOW {
			http.Name, allowed = routeAllowName, true
		}
		look.rbacHTTP = append(look.rbacHTTP, http)
		look.rbacTCP = append(look.rbacTCP, tcpRBAC(r.rules(of, kind.envoy, true)))
	}
	if perRoute {
		look.rbacHTTP = append(look.rbacHTTP, envoy.HTTPFilter(routeDenyName, envoy.ToAny(&httprbacv3.RBAC{})))
		if !allowed {
			look.rbacHTTP = append(look.rbacHTTP, envoy.HTTPFilter(routeAllowName, envoy.ToAny(&httprbacv3.RBAC{})))
		}
	}
	if custom := policies[security.AuthorizationPolicy_CUSTOM]; len(custom) > 0 {
		look.customHTTP, look.customTCP = b.customFilters(r, custom)
	}
	return look
}

// ruleSet are the enforced and the dry-run rules of an action; nil: no policy
// is of that kind.
type ruleSet struct{ enforced, shadow *rbacv3.RBAC }

func shadowPrefix(shadow *rbacv3.RBAC) string {
	switch {
	case shadow == nil:
		return shadowAllowPrefix // the action of no rules reads as ALLOW
	case shadow.Action == rbacv3.RBAC_ALLOW:
		return shadowAllowPrefix
	case shadow.Action == rbacv3.RBAC_DENY:
		return shadowDenyPrefix
	}
	return ""
}

func httpRBAC(rules ruleSet) *hcmv3.HttpFilter {
	return envoy.HTTPFilter(envoy.HTTPRBAC, envoy.ToAny(&httprbacv3.RBAC{
		Rules: rules.enforced, ShadowRules: rules.shadow, ShadowRulesStatPrefix: shadowPrefix(rules.shadow),
	}))
}

func tcpRBAC(rules ruleSet) *listenerv3.Filter {
	return envoy.NetworkFilter(envoy.TCPRBAC, envoy.ToAny(&tcprbacv3.RBAC{
		Rules: rules.enforced, StatPrefix: tcpRBACStatPrefix,
		ShadowRules: rules.shadow, ShadowRulesStatPrefix: shadowPrefix(rules.shadow),
	}))
}

// rules are the Envoy rules of policies with one action (Istio
// pilot/pkg/security/authz/builder/builder.go build).
func (r *rbacBuilder) rules(policies []*authorizationPolicy, action rbacv3.RBAC_Action, forTCP bool) ruleSet {
	var out ruleSet
	for _, policy := range policies {
		target := &out.enforced
		if policy.IsDryRun() {
			target = &out.shadow
		}
		if *target == nil {
			*target = &rbacv3.RBAC{Action: action, Policies: map[string]*rbacv3.Policy{}}
		}
		r.addPolicy(*target, policy, "", forTCP)
	}
	return out
}

// addPolicy adds a policy's rules; prefix goes before their names.
func (r *rbacBuilder) addPolicy(into *rbacv3.RBAC, policy *authorizationPolicy, prefix string, forTCP bool) {
	name := func(rule int) string {
		return prefix + "ns[" + policy.Namespace + "]-policy[" + policy.Name + "]-rule[" + strconv.Itoa(rule) + "]"
	}
	for i, rule := range policy.Spec.GetRules() {
		if generated := r.policy(policy.Namespace, rule, into.Action, forTCP); generated != nil {
			into.Policies[name(i)] = generated
		}
	}
	if len(policy.Spec.GetRules()) == 0 {
		into.Policies[name(0)] = matchNever
	}
}

// matchNever is what a policy without rules becomes.
var matchNever = &rbacv3.Policy{
	Permissions: []*rbacv3.Permission{permissionNot(permissionAny)},
	Principals:  []*rbacv3.Principal{principalNot(principalAny)},
}

// customFilters are the pairs of RBAC and ext_authz filters of CUSTOM
// policies, one for each provider by name.
func (b *Builder) customFilters(r *rbacBuilder, policies []*authorizationPolicy) (http []*hcmv3.HttpFilter, tcp []*listenerv3.Filter) {
	byProvider := map[string][]*authorizationPolicy{}
	for _, policy := range policies {
		provider := policy.Spec.GetProvider().GetName()
		byProvider[provider] = append(byProvider[provider], policy)
	}
	names := slices.Sorted(maps.Keys(byProvider))
	turnedAway := len(names) > 1 && !b.View.Flags.MultipleCustomAuthzProviders
	if turnedAway && !b.View.Behaviours.CustomAuthzByProvider { // one filter for all
		names = names[:1]
		byProvider[names[0]] = policies
	}
	for _, name := range names {
		prefix := customRulePrefix
		if b.View.Behaviours.CustomAuthzByProvider && name != "" {
			prefix += "-" + name
		}
		authz := b.extAuthz(name)
		httpRules, tcpRules := r.customRules(byProvider[name], prefix+"-", false), r.customRules(byProvider[name], prefix+"-", true)
		if turnedAway || authz == nil {
			http = append(http, envoy.HTTPFilter(envoy.HTTPRBAC, envoy.ToAny(&httprbacv3.RBAC{Rules: denyAll(httpRules.enforced)})))
			tcp = append(tcp, envoy.NetworkFilter(envoy.TCPRBAC, envoy.ToAny(&tcprbacv3.RBAC{Rules: denyAll(tcpRules.enforced), StatPrefix: tcpRBACStatPrefix})))
			continue
		}
		if b.View.Behaviours.CustomAuthzByProvider {
			prefix = customRulePrefix + "-" + name
		}
		http = append(http,
			envoy.HTTPFilter(envoy.HTTPRBAC, envoy.ToAny(&httprbacv3.RBAC{
				Rules: nonEmptyRules(httpRules.shadow), ShadowRules: httpRules.enforced, ShadowRulesStatPrefix: extAuthzPrefix,
			})),
			envoy.HTTPFilter(envoy.HTTPExtAuthz, envoy.ToAny(authz.http(prefix))))
		if authz.tcp == nil {
			continue
		}
		tcp = append(tcp,
			envoy.NetworkFilter(envoy.TCPRBAC, envoy.ToAny(&tcprbacv3.RBAC{
				Rules: nonEmptyRules(tcpRules.shadow), ShadowRules: tcpRules.enforced,
				StatPrefix: tcpRBACStatPrefix, ShadowRulesStatPrefix: extAuthzPrefix,
			})),
			envoy.NetworkFilter(envoy.TCPExtAuthz, envoy.ToAny(authz.tcp(prefix))))
	}
	return http, tcp
}

// customRules are the rules of one provider's policies; both sets are there.
func (r *rbacBuilder) customRules(policies []*authorizationPolicy, prefix string, forTCP bool) ruleSet {
	out := ruleSet{
		enforced: &rbacv3.RBAC{Action: rbacv3.RBAC_DENY, Policies: map[string]*rbacv3.Policy{}},
		shadow:   &rbacv3.RBAC{Action: rbacv3.RBAC_DENY, Policies: map[string]*rbacv3.Policy{}},
	}
	for _, policy := range policies {
		target := out.enforced
		if policy.IsDryRun() {
			target = out.shadow
		}
		r.addPolicy(target, policy, prefix, forTCP)
	}
	return out
}

func nonEmptyRules(rules *rbacv3.RBAC) *rbacv3.RBAC {
	if len(rules.GetPolicies()) == 0 {
		return nil
	}
	return rules
}

// denyAll turns rules whose provider cannot be used into plain denials.
func denyAll(rules *rbacv3.RBAC) *rbacv3.RBAC {
	out := proto.CloneOf(rules)
	out.Policies = map[string]*rbacv3.Policy{}
	for name, policy := range rules.GetPolicies() {
		out.Policies[name+"-deny-due-to-bad-CUSTOM-action"] = policy
	}
	return out
}
