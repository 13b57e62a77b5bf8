package placeholder

import (
	"slices"
	"strings"
	"sync"

	"google.golang.org/protobuf/proto"
	meshconfig "istio.io/api/mesh/v1alpha1"
	security "istio.io/api/security/v1beta1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	revisionmodel "github.com/mesh-audit/mesh-audit/internal/model/revisions"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// configChange is the mesh configuration that some proxies have before and after a change.
type configChange struct{ before, after *meshconfig.MeshConfig }

// configChanges covers the proxies that stay on each revision, and those that move to another one.
func configChanges(moves sets.Set[revisionmodel.Move], base, head []*mesh.View) (changes []configChange) {
	has := func(views []*mesh.View, view *mesh.View) bool {
		return slices.ContainsFunc(views, func(other *mesh.View) bool { return other.Revision == view.Revision })
	}
	for _, from := range base {
		for _, to := range head {
			isReplaced := !has(head, from) && !has(base, to)
			if from.Revision == to.Revision || isReplaced || moves.Has(revisionmodel.Move{From: from.Revision, To: to.Revision}) {
				changes = append(changes, configChange{from.Config, to.Config})
			}
		}
	}
	return changes
}

// SettingsAlter returns a test of whether the mesh settings of a change can make an AuthorizationPolicy of the head deny more requests.
func SettingsAlter(base, head *mesh.Mesh) func(snapshot.Key) bool {
	changes := sync.OnceValue(func() []configChange {
		var moves sets.Set[revisionmodel.Move]
		if len(base.Views)+len(head.Views) > 2 {
			moves = revisionmodel.Change{Base: base.Snapshot, Head: head.Snapshot}.Compare().Moves
		}
		return configChanges(moves, base.Views, head.Views)
	})
	return func(key snapshot.Key) bool {
		row := snapshot.Find(head.Snapshot.AuthorizationPolicies, key)
		return row != nil && emptyIndex(&load.Result{}).changedSetting(changes(), &policy{ref: row.Ref(), spec: row.Spec}) != ""
	}
}

// changedSetting names a mesh setting whose edit can make an AuthorizationPolicy deny more requests. It returns "" if there is none.
func (x *index) changedSetting(changes []configChange, p *policy) string {
	spec, isAuthorization := p.spec.(*security.AuthorizationPolicy)
	if !isAuthorization || p.dryRun {
		return ""
	}
	for _, change := range changes {
		before, after := change.before, change.after
		roots := []string{before.GetRootNamespace(), after.GetRootNamespace()}
		switch {
		case x.changesAuthorizer(before, after, spec.GetProvider().GetName()):
			return "authorization provider " + spec.GetProvider().GetName()
		case changesIdentities(before, after, spec):
			return "the trust domain or its aliases"
		case roots[0] != roots[1] && slices.Contains(roots, p.ref.Namespace):
			return "the root namespace"
		case !proto.Equal(before.GetPathNormalization(), after.GetPathNormalization()) && slices.ContainsFunc(spec.GetRules(), matchesPaths):
			return "path normalization"
		}
	}
	return ""
}

func findProvider(config *meshconfig.MeshConfig, name string) *meshconfig.MeshConfig_ExtensionProvider {
	for _, p := range config.GetExtensionProviders() {
		if p.GetName() == name {
			return p
		}
	}
	return nil
}

// withoutTimeout omits the timeout of an authorizer, which can be nil. As with real workloads, a changed timeout is assumed to be harmless.
func withoutTimeout(p *meshconfig.MeshConfig_ExtensionProvider) *meshconfig.MeshConfig_ExtensionProvider {
	p = proto.CloneOf(p)
	if http := p.GetEnvoyExtAuthzHttp(); http != nil {
		http.Timeout = nil
	}
	if grpc := p.GetEnvoyExtAuthzGrpc(); grpc != nil {
		grpc.Timeout = nil
	}
	return p
}

// changesAuthorizer is false for a provider that already denies every request, because it is undefined or has a wrong port.
func (x *index) changesAuthorizer(before, after *meshconfig.MeshConfig, name string) bool {
	old := findProvider(before, name)
	if old == nil || proto.Equal(withoutTimeout(old), withoutTimeout(findProvider(after, name))) {
		return false
	}
	host, port, _ := authorizerOf(old)
	key, _ := x.serviceOf("", host)
	lacksPort := slices.ContainsFunc(x.services[key.Namespace], func(s *corev1.Service) bool {
		hasKnownPorts := !isSynthesized(s.Labels) && s.Labels[UnknownPortsLabel] == "" && len(s.Spec.Ports) > 0
		return s.Name == key.Name && hasKnownPorts && !hasPort(s, port)
	})
	return !lacksPort || old.GetEnvoyExtAuthzHttp().GetFailOpen() || old.GetEnvoyExtAuthzGrpc().GetFailOpen()
}

// changesIdentities reports whether a policy allows a trust domain that the mesh loses, or denies one that it gains.
// Istio treats cluster.local in a principal as the mesh's own trust domain (pilot/pkg/security/trustdomain/bundle.go).
func changesIdentities(before, after *meshconfig.MeshConfig, spec *security.AuthorizationPolicy) bool {
	domainsOf := func(c *meshconfig.MeshConfig) sets.Set[string] {
		return sets.New(c.GetTrustDomainAliases()...).Insert(c.GetTrustDomain())
	}
	lost, gained := domainsOf(before).Difference(domainsOf(after)), domainsOf(after).Difference(domainsOf(before))
	matched, excluded := identitiesOf(spec)
	if spec.GetAction() != security.AuthorizationPolicy_ALLOW {
		matched, excluded = excluded, matched
	}
	return namesDomain(matched, lost) || namesDomain(excluded, gained)
}

// identitiesOf returns the principals and trust domains that the rules of a policy match and exclude.
func identitiesOf(spec *security.AuthorizationPolicy) (matched, excluded []string) {
	for _, rule := range spec.GetRules() {
		for _, from := range rule.GetFrom() {
			source := from.GetSource()
			matched = slices.Concat(matched, source.GetPrincipals(), source.GetTrustDomains())
			excluded = slices.Concat(excluded, source.GetNotPrincipals(), source.GetNotTrustDomains())
		}
		for _, condition := range rule.GetWhen() {
			if condition.GetKey() == "source.principal" || condition.GetKey() == "source.trustDomain" {
				matched = append(matched, condition.GetValues()...)
				excluded = append(excluded, condition.GetNotValues()...)
			}
		}
	}
	return matched, excluded
}

func namesDomain(identities []string, domains sets.Set[string]) bool {
	for _, identity := range identities {
		pattern, _, _ := strings.Cut(identity, "/")
		if pattern == "*" || strings.HasPrefix(identity, "cluster.local/") {
			continue
		}
		for domain := range domains {
			if domain == pattern || strings.Contains(pattern, "*") && strings.Contains(domain, strings.Trim(pattern, "*")) {
				return true
			}
		}
	}
	return false
}

func matchesPaths(rule *security.Rule) bool {
	return slices.ContainsFunc(rule.GetTo(), func(to *security.Rule_To) bool {
		return len(to.GetOperation().GetPaths())+len(to.GetOperation().GetNotPaths()) > 0
	})
}
