package placeholder

import (
	"cmp"
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/injection"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/resource/unseen"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// missingProxies finds the proxies that would apply a policy, but that the input lacks. Its methods describe them, or return "".
type missingProxies struct {
	revisions
	mode    Injection
	clients sets.Set[string] // the namespaces with an assumed sidecar
}

// uncheckedGaps reports the policies and filters that the change affects, and that no proxy in the input applies.
// A proxy in another namespace shows nothing about them. Package coverage reports their edits in an input without any proxy.
func (r revisions) uncheckedGaps(mode Injection, clients sets.Set[string], known []result.Gap) (gaps []result.Gap) {
	m := missingProxies{r, mode, clients}
	hasWorkloads := m.anywhere(func(f *namespaceFacts) bool { return f.hasApplication || f.hasProxy() })
	reported := sets.New[snapshot.Key]()
	for i := range known {
		if known[i].Blocking() {
			reported.Insert(inventory.KeyOf(known[i].Object))
		}
	}
	report := func(p *policy, problem, proxies string) {
		if key := inventory.KeyOf(p.ref); proxies != "" && !reported.Has(key) {
			reported.Insert(key)
			gaps = append(gaps, effect.Unknown("proxy-missing", p.ref,
				effect.Problem("%s, and the input lacks %s.", effect.Wording(problem), effect.Wording(proxies)).Next(unseen.SupplyWorkloads)))
		}
	}
	base, head := r[0], r[1]
	for _, p := range changedPolicies(base.policies, head.policies) {
		if hasWorkloads && p.ref.Kind != "NetworkPolicy" { // it does not show that its namespace is in the mesh
			report(&p, "this "+string(p.noun())+" changed", m.ofSelector(&p))
		}
	}
	for _, p := range changedPolicies(base.gatewayPolicies, head.gatewayPolicies) {
		if hasWorkloads {
			report(&p, "this "+string(p.noun())+" changed", m.ofGatewayPolicy(&p))
		}
	}
	settings := sets.New[string]()
	changes := configChanges(head.moves, base.control.views, head.control.views)
	for _, p := range slices.Concat(head.policies, head.gatewayPolicies) {
		setting := base.changedSetting(changes, &p)
		if setting == "" || settings.Has(setting) {
			continue
		}
		proxies := m.ofUnchanged(&p)
		if !hasWorkloads {
			proxies = cmp.Or(proxies, "the workloads that enforce it")
		}
		if proxies != "" {
			settings.Insert(setting) // one gap for each cause
			report(&p, "the change alters "+setting+", on which this policy depends", proxies)
		}
	}
	return gaps
}

func (m missingProxies) anywhere(fact func(*namespaceFacts) bool) bool {
	return slices.ContainsFunc(m.namespaces(), func(name string) bool { return m.has(name, fact) })
}

func (m missingProxies) isMeshWide(p *policy) bool {
	return slices.ContainsFunc(m.revisions, func(x *meshIndex) bool { return p.ref.Namespace == x.control.root })
}

func (m missingProxies) selectsKnownPods(p *policy) bool {
	namespace := p.ref.Namespace
	if m.isMeshWide(p) {
		namespace = ""
	}
	return len(p.selector) > 0 && slices.ContainsFunc(m.revisions, func(x *meshIndex) bool { return x.hasWorkload(namespace, p.selector) })
}

func (m missingProxies) ofSelector(p *policy) string {
	namespace := p.ref.Namespace
	switch {
	case m.selectsKnownPods(p):
		return ""
	case namesGateway(p.selector):
		return m.ofGatewayPolicy(p)
	case m.isMeshWide(p):
		hasApplication := m.anywhere(func(f *namespaceFacts) bool { return f.hasApplication })
		if p.isFilter && !hasApplication && m.mode >= InjectUndeclared {
			return "the sidecars that it applies to"
		}
		return ""
	case m.has(namespace, func(f *namespaceFacts) bool { return f.hasWorkloads }), m.isExcluded(namespace), !m.isInMesh(p, namespace):
		return ""
	}
	return "the workloads of namespace " + namespace
}

func (m missingProxies) isInMesh(p *policy, namespace string) bool {
	ns := snapshot.Find(m.revisions[1].snap.Namespaces, snapshot.Key{Kind: "Namespace", Name: namespace})
	if ns != nil && m.revisions[1].inventory.Declares(namespace) {
		if snapshot.RequestsAmbient(ns.Labels, nil) {
			return !p.isFilter
		}
		return injection.Requested(ns.Labels)
	}
	return m.clients.Has(namespace) || m.assumesInjection(namespace, m.mode)
}

func (m missingProxies) ofGatewayPolicy(p *policy) string {
	namespace := p.ref.Namespace
	hasGateway := func(f *namespaceFacts) bool { return f.hasGateway }
	hasGateways := m.has(namespace, hasGateway) || m.isMeshWide(p) && m.anywhere(hasGateway)
	hasAllPods := m.has(namespace, func(f *namespaceFacts) bool { return f.hasWorkloads }) &&
		!m.has(namespace, func(f *namespaceFacts) bool { return f.hasRelease })
	switch {
	case m.isAddedOrRemoved(namespace):
		return ""
	case len(p.targets) > 0:
		return m.ofTargets(p)
	case m.selectsKnownPods(p), len(p.selector) == 0 && hasGateways, m.hasAllGateways(), hasAllPods && !m.isMeshWide(p):
		return ""
	}
	return "the gateway pods that it applies to"
}

// hasAllGateways reports whether the input installs istiod and a gateway, and no unrendered release might install another.
// Unlike index.installsAllGateways, it examines a completed mesh, so it must skip the placeholders.
func (m missingProxies) hasAllGateways() bool {
	head := m.revisions[1]
	isGateway := func(labels map[string]string) bool { return !isSynthesized(labels) && namesGateway(labels) }
	return head.control.installed && !head.mayLackGateways && slices.ContainsFunc(head.proxyLabels, isGateway)
}

func (m missingProxies) ofTargets(p *policy) string {
	for _, target := range p.targets {
		key := snapshot.Key{Kind: target.GetKind(), Namespace: cmp.Or(target.GetNamespace(), p.ref.Namespace), Name: target.GetName()}
		switch key.Kind {
		case "Gateway":
			key.Kind = snapshot.GatewayKind
		case "Service":
		default: // a class or ServiceEntry does not tell which waypoint applies the policy
			continue
		}
		isKnown := func(x *meshIndex) bool {
			return x.snap.Has(key) || x.inventory.Object(key).Presence != inventory.Unknown
		}
		if !slices.ContainsFunc(m.revisions, isKnown) {
			return "its target, " + target.GetKind() + " " + key.Namespace + "/" + key.Name
		}
	}
	return ""
}

// ofUnchanged also counts the pods of assumed servers and unrendered releases, which policyGaps covers for an edited policy.
func (m missingProxies) ofUnchanged(p *policy) string {
	if len(p.targets) > 0 {
		return m.ofTargets(p)
	}
	if m.selectsKnownPods(p) || namesGateway(p.selector) {
		return m.ofSelector(p)
	}
	for _, name := range m.namespaces() {
		isInScope := name == p.ref.Namespace || m.isMeshWide(p) && !m.revisions[1].isSystemNamespace(name)
		lacksPods := m.clients.Has(name) || m.has(name, func(f *namespaceFacts) bool { return f.hasBackend || f.hasRelease })
		if isInScope && lacksPods && m.isInMesh(p, name) {
			return "some workloads of namespace " + name
		}
	}
	return m.ofSelector(p)
}
