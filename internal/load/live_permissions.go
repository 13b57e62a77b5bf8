package load

import (
	"context"
	"maps"
	"slices"

	rbacv1 "k8s.io/api/rbac/v1"
)

// Permissions are the RBAC rules that Live needs in one cluster, apart from those for LiveOptions.Fairness.
type Permissions struct {
	Cluster    []rbacv1.PolicyRule
	Namespaces map[string][]rbacv1.PolicyRule // by the namespace of each control plane
	// ConfigMaps are the optional rules for LiveOptions.ConfigMaps.
	ConfigMaps []rbacv1.PolicyRule
	// Assumed is true if no control plane was found, so that Namespaces describes a default installation.
	Assumed bool
}

// RequiredPermissions finds the cluster's control planes, and returns the rules for reading its mesh.
func RequiredPermissions(ctx context.Context, o LiveOptions) (*Permissions, error) {
	l, err := newLive(o)
	if err != nil {
		return nil, err
	}
	if err := l.reach(ctx); err != nil {
		return nil, err
	}
	listed := l.liveKinds()
	var crds []string
	for _, k := range listed {
		switch {
		case k.Kind == "Deployment", k.Kind == "MutatingWebhookConfiguration":
			l.read(ctx, k, "")
		case slices.Contains(definedBy, k.Kind):
			crds = append(crds, k.resourceName())
		}
	}
	slices.Sort(crds)
	istiods, webhooks := l.builder.Istiods(), l.builder.Webhooks()
	p := &Permissions{
		Cluster:    append(listRules(listed), getRule("", "namespaces", nil), getRule(crdResource.Group, crdResource.Resource, crds)),
		Namespaces: map[string][]rbacv1.PolicyRule{}, Assumed: len(istiods)+len(webhooks) == 0,
		ConfigMaps: []rbacv1.PolicyRule{
			// get exposes nothing that list does not. It covers the mesh configuration of a revision that is installed later.
			{APIGroups: []string{""}, Resources: []string{appConfigMaps.resource}, Verbs: []string{"get", "list"}},
		},
	}
	configMaps := map[string][]string{}
	for _, c := range meshConfigNames(istiods, webhooks, o.Revision) {
		configMaps[c.namespace] = append(configMaps[c.namespace], c.name)
	}
	for namespace, names := range configMaps {
		p.Namespaces[namespace] = append(listRules(scalingResources), getRule("", "configmaps", names))
	}
	return p, nil
}

// listRules returns one rule for each API group.
func listRules(listed []liveKind) (rules []rbacv1.PolicyRule) {
	resources := map[string][]string{}
	for _, k := range listed {
		resources[k.Group] = append(resources[k.Group], k.resource)
	}
	for _, group := range slices.Sorted(maps.Keys(resources)) {
		slices.Sort(resources[group])
		rules = append(rules, rbacv1.PolicyRule{APIGroups: []string{group}, Resources: resources[group], Verbs: []string{"list"}})
	}
	return rules
}

func getRule(group, resource string, names []string) rbacv1.PolicyRule {
	return rbacv1.PolicyRule{APIGroups: []string{group}, Resources: []string{resource}, ResourceNames: names, Verbs: []string{"get"}}
}
