package suggest

import (
	"slices"
	"strings"

	security "istio.io/api/security/v1beta1"

	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/audit/scope"
)

// addAuthorized adds the services whose AuthorizationPolicies allow the target's namespace by name.
// A service of the same namespace is added only for the clients whose service account a policy names.
func (x *hostIndex) addAuthorized(t *target) {
	byAccount := map[string][]*client{}
	for _, c := range t.clients {
		// Most workloads share the default account, so it identifies none of them.
		if account := c.samples[0].Pod.ServiceAccount; account != "" && account != "default" {
			byAccount[account] = append(byAccount[account], c)
		}
	}
	for _, cfg := range x.view.Policies.AuthorizationPolicies {
		if !allowsByName(cfg.Spec, t) {
			continue
		}
		var named []*client
		for _, text := range stringsIn(cfg.Spec) {
			if _, account, ok := strings.Cut("/"+text, "/"+t.namespace+"/"); ok {
				named = append(named, byAccount[strings.TrimPrefix(account, "sa/")]...)
			}
		}
		services := x.byNamespace[cfg.Namespace]
		if cfg.Namespace == x.view.RootNamespace {
			services = x.view.Services
		}
		for _, svc := range services {
			if svc.Namespace != t.namespace && x.protects(cfg.Spec, svc) {
				t.declared.add(svc.Host, "allowed by "+refText(cfg.Ref()))
			} else if len(named) > 0 && x.protects(cfg.Spec, svc) {
				for _, c := range named {
					c.declared.add(svc.Host, "allowed by "+refText(cfg.Ref()))
				}
			}
		}
	}
}

// allowsByName reports whether an ALLOW policy lists the target, or a DENY policy exempts it.
func allowsByName(policy *security.AuthorizationPolicy, t *target) bool {
	listed := func(values, notValues []string, names func(string) bool) bool {
		return policy.GetAction() == security.AuthorizationPolicy_ALLOW && slices.ContainsFunc(values, names) ||
			policy.GetAction() == security.AuthorizationPolicy_DENY && slices.ContainsFunc(notValues, names)
	}
	for _, rule := range policy.GetRules() {
		for _, from := range rule.GetFrom() {
			s := from.GetSource()
			if listed(s.GetNamespaces(), s.GetNotNamespaces(), t.hasNamespace) || listed(s.GetPrincipals(), s.GetNotPrincipals(), t.hasPrincipal) ||
				listed(s.GetServiceAccounts(), s.GetNotServiceAccounts(), t.hasServiceAccount) {
				return true
			}
		}
		for _, c := range rule.GetWhen() {
			if c.GetKey() == "source.namespace" && listed(c.GetValues(), c.GetNotValues(), t.hasNamespace) ||
				c.GetKey() == "source.principal" && listed(c.GetValues(), c.GetNotValues(), t.hasPrincipal) ||
				c.GetKey() == "source.serviceAccount" && listed(c.GetValues(), c.GetNotValues(), t.hasServiceAccount) {
				return true
			}
		}
	}
	return false
}

// hasNamespace matches Istio's exact, prefix and suffix patterns. A lone "*" names no namespace in particular.
func (t *target) hasNamespace(pattern string) bool {
	prefix, suffix, wildcard := strings.Cut(pattern, "*")
	return pattern == t.namespace ||
		wildcard && pattern != "*" && strings.HasPrefix(t.namespace, prefix) && strings.HasSuffix(t.namespace, suffix)
}

func (t *target) hasServiceAccount(name string) bool { return strings.HasPrefix(name, t.namespace+"/") }

func (t *target) hasPrincipal(pattern string) bool {
	if _, rest, ok := strings.Cut(pattern, "/ns/"); ok {
		namespace, _, _ := strings.Cut(rest, "/")
		return t.hasNamespace(namespace)
	}
	suffix, ok := strings.CutPrefix(pattern, "*")
	return ok && suffix != "" &&
		slices.ContainsFunc(samplesOf(t.clients), func(proxy *mesh.Proxy) bool { return strings.HasSuffix(proxy.Identity(), suffix) })
}

// protects reports whether a policy applies to the workloads behind a service.
func (x *hostIndex) protects(policy *security.AuthorizationPolicy, svc *mesh.Service) bool {
	if refs := scope.TargetRefs(policy); len(refs) > 0 {
		for _, ref := range refs {
			if ref.GetKind() == svc.Ref.Kind && ref.GetName() == svc.Ref.Name ||
				ref.GetKind() == "Gateway" && ref.GetName() == svc.Selector[scope.GatewayNameLabel] {
				return true
			}
		}
		return false
	}
	labels := policy.GetSelector().GetMatchLabels()
	return !svc.External && (mesh.LabelsSubset(labels, svc.Selector) ||
		slices.ContainsFunc(x.view.Endpoints.Of(svc.Host, svc.Namespace), func(e mesh.Endpoint) bool { return e.Labels.Include(labels) }))
}
