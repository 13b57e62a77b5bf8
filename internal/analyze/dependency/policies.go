package dependency

import (
	"slices"
	"strings"

	security "istio.io/api/security/v1beta1"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/resource/labelindex"
)

// identity is a client that a policy names. Either part can be empty, which means any.
type identity struct{ namespace, account string }

// policyRecords returns the services whose AuthorizationPolicies admit a client by name.
func (x *Hosts) policyRecords(w *workloads) (list []Record) {
	protected := x.protectedServices()
	for i, cfg := range x.View.Policies.AuthorizationPolicies {
		var clients []Client
		for _, id := range admittedBy(cfg.Spec, cfg.Namespace) {
			clients = append(clients, w.withIdentity(id)...)
		}
		if len(clients) == 0 {
			continue
		}
		targeted := cfg.Spec.GetSelector() != nil || len(scope.TargetRefs(cfg.Spec)) > 0
		for _, svc := range protected[i] {
			for _, c := range clients {
				if c != (Client{Namespace: svc.Namespace}) { // most namespaces admit their own workloads
					weak := !targeted || w.byClient[c] == nil
					list = append(list, Record{Client: c, Host: svc.Host, Kind: Policy, Weak: weak, Source: cfg.Ref(), relation: "allowed by"})
				}
			}
		}
	}
	return list
}

// withIdentity returns the workloads that use a service account. If there is none, the account's name stands for a future one.
func (w *workloads) withIdentity(id identity) (clients []Client) {
	anyAccount := id.account == "" || id.account == "default" // most workloads share the default account
	candidates := w.byNamespace[id.namespace]
	switch {
	case anyAccount && id.namespace == "":
		return nil
	case anyAccount:
		return []Client{{Namespace: id.namespace}}
	case id.namespace == "":
		candidates = w.all
	}
	for _, one := range candidates {
		if one.account == id.account {
			clients = append(clients, one.Client)
		}
	}
	if clients == nil && id.namespace != "" {
		return []Client{{id.namespace, id.account}}
	}
	return clients
}

// admittedBy returns the clients that an ALLOW policy lists, or that a DENY policy exempts.
// A wildcard such as team-* grants access to a group, and does not show that any member needs it.
func admittedBy(policy *security.AuthorizationPolicy, namespace string) (list []identity) {
	add := func(key string, values, notValues []string) {
		if policy.GetAction() == security.AuthorizationPolicy_DENY {
			values = notValues
		} else if policy.GetAction() != security.AuthorizationPolicy_ALLOW {
			return
		}
		for _, value := range values {
			id := parseIdentity(key, value, namespace)
			if strings.Contains(id.account, "*") {
				id.account = ""
			}
			if !strings.Contains(id.namespace, "*") && !slices.Contains(list, id) {
				list = append(list, id)
			}
		}
	}
	for _, rule := range policy.GetRules() {
		for _, from := range rule.GetFrom() {
			s := from.GetSource()
			add("source.namespace", s.GetNamespaces(), s.GetNotNamespaces())
			add("source.principal", s.GetPrincipals(), s.GetNotPrincipals())
			add("source.serviceAccount", s.GetServiceAccounts(), s.GetNotServiceAccounts())
		}
		for _, c := range rule.GetWhen() {
			add(c.GetKey(), c.GetValues(), c.GetNotValues())
		}
	}
	return list
}

func parseIdentity(key, value, policyNamespace string) (id identity) {
	switch key {
	case "source.namespace":
		id.namespace = value
	case "source.principal":
		_, path, _ := strings.Cut(value, "/ns/")
		id.namespace, _, _ = strings.Cut(path, "/")
		_, id.account, _ = strings.Cut(value, "/sa/")
	case "source.serviceAccount":
		id = identity{policyNamespace, value}
		if namespace, account, qualified := strings.Cut(value, "/"); qualified {
			id = identity{namespace, account}
		}
	}
	return id
}

// protects reports whether a policy applies to the workloads behind a service.
func (x *Hosts) protects(policy *security.AuthorizationPolicy, svc *mesh.Service) bool {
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
		slices.ContainsFunc(x.View.Endpoints.Of(svc.Host, svc.Namespace), func(e mesh.Endpoint) bool { return e.Labels.Include(labels) }))
}

// protectedServices returns the services of each AuthorizationPolicy that names clients, by its position in the view.
func (x *Hosts) protectedServices() [][]*mesh.Service {
	policies := x.View.Policies.AuthorizationPolicies
	byNamespace := map[string]labelindex.Index[int]{}
	for i, cfg := range policies {
		if len(admittedBy(cfg.Spec, cfg.Namespace)) == 0 {
			continue
		}
		var required map[string]string
		if len(scope.TargetRefs(cfg.Spec)) == 0 {
			required = cfg.Spec.GetSelector().GetMatchLabels()
		}
		byNamespace[cfg.Namespace] = byNamespace[cfg.Namespace].With(i, required)
	}
	protected := make([][]*mesh.Service, len(policies))
	for _, svc := range x.View.Services {
		candidates := slices.Concat(x.policiesFor(svc, byNamespace[svc.Namespace]), x.policiesFor(svc, byNamespace[x.View.RootNamespace]))
		slices.Sort(candidates)
		for _, i := range slices.Compact(candidates) {
			if x.protects(policies[i].Spec, svc) {
				protected[i] = append(protected[i], svc)
			}
		}
	}
	return protected
}

// policiesFor returns the policies that can select the pods of a service. The list can have duplicates.
func (x *Hosts) policiesFor(svc *mesh.Service, policies labelindex.Index[int]) []int {
	if len(policies.Items) == 0 {
		return nil
	}
	candidates := policies.Candidates(mesh.LabelsOf(svc.Selector).Get)
	for _, e := range x.View.Endpoints.Of(svc.Host, svc.Namespace) {
		candidates = append(candidates, policies.Candidates(e.Labels.Get)...)
	}
	return candidates
}
