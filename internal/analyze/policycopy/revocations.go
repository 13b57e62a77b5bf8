package policycopy

import (
	"slices"

	"google.golang.org/protobuf/proto"
	security "istio.io/api/security/v1beta1"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// Admits reports whether a policy is an enforced ALLOW policy with rules, so that deleting it revokes access.
func (p *Policy) Admits() bool {
	authorization, _ := p.Spec.(*security.AuthorizationPolicy)
	return len(authorization.GetRules()) > 0 && authorization.GetAction() == security.AuthorizationPolicy_ALLOW && !p.IsDryRun()
}

// UndoneRevocations returns the copies in head that still admit a client of an original that only base has.
func UndoneRevocations(base *snapshot.Snapshot, head *mesh.Mesh) (list []Difference) {
	deleted := slices.DeleteFunc(policiesOf(base.AuthorizationPolicies), func(p *Policy) bool {
		isOriginal := !IsGenerated(p.Meta) && len(scope.TargetRefs(p.Spec)) == 0
		return !isOriginal || !p.Admits() || snapshot.Find(head.Snapshot.AuthorizationPolicies, p.Key()) != nil
	})
	if len(deleted) == 0 {
		return nil
	}
	copies := map[string][]*Policy{} // by namespace
	for _, p := range policiesOf(head.Snapshot.AuthorizationPolicies) {
		if IsGenerated(p.Meta) && p.Admits() && p.Labels[ReplacesOriginalLabel] == "" {
			copies[p.Namespace] = append(copies[p.Namespace], p)
		}
	}
	reported := map[*Policy]bool{}
	for _, view := range head.Views {
		for _, svc := range view.Services {
			if !svc.Kubernetes || len(copies[svc.Namespace]) == 0 {
				continue
			}
			for _, original := range deleted {
				copied := CopyOf(original.Meta, svc, copies[svc.Namespace])
				inScope := original.Namespace == svc.Namespace || original.Namespace == view.RootNamespace
				if copied != nil && inScope && !reported[copied] && sharesClient(original, copied) {
					reported[copied] = true
					list = append(list, Difference{Service: svc, Original: original, Copy: copied})
				}
			}
		}
	}
	return list
}

// sharesClient reports whether two AuthorizationPolicies have rules that name the same client, or that name none.
func sharesClient(a, b *Policy) bool {
	others := clientsOf(b)
	return slices.ContainsFunc(clientsOf(a), func(client *security.Source) bool {
		return slices.ContainsFunc(others, func(other *security.Source) bool { return proto.Equal(client, other) })
	})
}

// clientsOf returns the sources of a policy's rules, with one principal or namespace each where they list several.
func clientsOf(p *Policy) (clients []*security.Source) {
	authorization, _ := p.Spec.(*security.AuthorizationPolicy)
	for _, rule := range authorization.GetRules() {
		if len(rule.GetFrom()) == 0 {
			clients = append(clients, &security.Source{})
		}
		for _, from := range rule.GetFrom() {
			source := from.GetSource()
			clients = append(clients, source)
			for _, principal := range source.GetPrincipals() {
				clients = append(clients, &security.Source{Principals: []string{principal}})
			}
			for _, namespace := range source.GetNamespaces() {
				clients = append(clients, &security.Source{Namespaces: []string{namespace}})
			}
		}
	}
	return clients
}
