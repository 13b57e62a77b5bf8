package suggest

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/proto"
	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/audit/scope"
	"github.com/mesh-audit/mesh-audit/audit/snapshot"
)

// draft is a Sidecar that has not been verified and measured yet.
type draft struct {
	target   *target
	clients  []*client
	needs    needs  // hosts whose configuration must not change
	missing  needs  // hosts to add to an existing Sidecar
	support  needs  // hosts imported only because verification showed that needed ones depend on them
	requires *draft // the workload Sidecar that was split off
	sidecar  sidecar
	hosts    []Host
	risks    []Risk
	rejected bool
	// addOnly keeps the wildcards of the existing Sidecar, because some required hosts are unknown.
	addOnly bool
}

// newDraft starts from the Sidecar that applies today, because Sidecars do not inherit from each other.
func (p *planner) newDraft(t *target, clients []*client, required needs) *draft {
	d := &draft{target: t, clients: clients, needs: required, missing: maps.Clone(t.missing), support: needs{}}
	for _, c := range clients {
		d.missing.merge(c.missing)
	}
	d.sidecar = sidecar{Meta: p.newMeta(t.namespace, "default"), Spec: &networking.Sidecar{}}
	if t.applied != nil {
		d.sidecar.Spec = proto.CloneOf(t.applied.Spec)
	}
	if t.ownsSidecar() {
		d.sidecar.Meta = t.applied.Meta
	}
	return d
}

// newMeta picks a name that no Sidecar in the namespace has.
func (p *planner) newMeta(namespace, name string) snapshot.Meta {
	meta := snapshot.Meta{Kind: "Sidecar", Namespace: namespace, Name: name}
	for n := 2; p.exists(&meta); n++ {
		meta.Name = name + "-" + strconv.Itoa(n)
	}
	return meta
}

func (p *planner) exists(meta *snapshot.Meta) bool {
	return slices.ContainsFunc(p.snap.Sidecars, func(s sidecar) bool { return s.Namespace == meta.Namespace && s.Name == meta.Name })
}

func (p *planner) drafts() ([]*draft, error) {
	if p.Canary != "" {
		return p.canary()
	}
	var out []*draft
	unmodeled := p.unmodeledSidecars()
	for _, t := range p.targets {
		d := p.newDraft(t, t.clients, t.needs)
		if !p.writeHosts(d) {
			continue
		}
		if reason := p.obstacle(t, unmodeled[t.namespace]); reason != "" {
			p.skip(refText(d.sidecar.Ref()), reason)
			continue
		}
		if reason := p.blindSpot(t.clients); reason != "" && !p.keepWildcards(d, reason) {
			continue
		}
		out = append(out, p.split(d)...)
	}
	return out, nil
}

// keepWildcards reduces a draft to adding its missing hosts, and reports whether it has any.
func (p *planner) keepWildcards(d *draft, reason string) bool {
	if len(d.missing) == 0 {
		p.skip(refText(d.sidecar.Ref()), reason)
		return false
	}
	narrowed := d.hosts
	d.addOnly = true
	p.writeHosts(d)
	if !slices.Equal(narrowed, d.hosts) {
		p.skip("Narrowing the wildcards of "+refText(d.sidecar.Ref()), reason)
	}
	return true
}

// obstacle explains why a target's Sidecar would affect proxies that cannot be verified with it.
func (p *planner) obstacle(t *target, unmodeledPod string) string {
	if unmodeledPod != "" {
		return "Pod " + unmodeledPod + " belongs to an istiod revision that was not analyzed."
	}
	if t.hasSelector() {
		return ""
	}
	for _, view := range localViews(p.current.Mesh()) {
		if view.RootNamespace == t.namespace {
			return "This is Istio's root namespace, where a Sidecar without a workloadSelector applies to the whole mesh."
		}
	}
	hidden := !t.ownsSidecar() && slices.ContainsFunc(p.snap.Sidecars, func(s sidecar) bool {
		return s.Namespace == t.namespace && s.Spec.GetWorkloadSelector() == nil
	})
	if hidden || slices.ContainsFunc(p.targets, func(o *target) bool { return o != t && o.namespace == t.namespace && !o.hasSelector() }) {
		return "This namespace's default Sidecar does not apply to every proxy in the namespace. " +
			"Check whether the Sidecar and the pods have different istio.io/rev labels."
	}
	return ""
}

// unmodeledSidecars returns, by namespace, a pod whose proxy --revision excludes.
func (p *planner) unmodeledSidecars() map[string]string {
	out := map[string]string{}
	if p.snap.Overrides.Revision == "" {
		return out
	}
	all := *p.snap
	all.Overrides.Revision = ""
	for _, view := range localViews(mesh.New(&all)) {
		for _, proxy := range view.Proxies {
			if proxy.Kind == mesh.SidecarProxy && p.current.Audit.Find(proxy.Namespace, proxy.QualifiedName()) == nil {
				out[proxy.Namespace] = proxy.Name
			}
		}
	}
	return out
}

// minimumSplit is the number of hosts that justifies an additional object to maintain.
const minimumSplit = 8

// split gives a workload its own Sidecar if it alone needs more than half of a new Sidecar's hosts.
func (p *planner) split(d *draft) []*draft {
	t := d.target
	if t.ownsSidecar() || len(t.clients) < 2 || len(d.missing) > 0 {
		return []*draft{d}
	}
	heavy := slices.MaxFunc(t.clients, func(a, b *client) int { return len(a.observed) + len(a.declared) - len(b.observed) - len(b.declared) })
	others := slices.DeleteFunc(slices.Clone(t.clients), func(c *client) bool { return c == heavy })
	rest := p.newDraft(t, others, p.needsOf(t, others))
	all := countForeign(t.scopes[0], d.needs)
	if exclusive := all - countForeign(t.scopes[0], rest.needs); exclusive < minimumSplit || 2*exclusive <= all || heavy.name == "default" {
		return []*draft{d}
	}
	// Only an application label is safe: with a version label, the next release would lose its hosts.
	selector := p.selectorFor(heavy, false)
	if selector == nil {
		return []*draft{d}
	}
	rest.requires = p.workloadDraft(t, heavy, heavy.name, selector, p.needsOf(t, []*client{heavy}))
	p.writeHosts(rest)
	return []*draft{rest.requires, rest}
}

func countForeign(s *scope.Scope, hosts needs) int {
	n := 0
	for host := range hosts {
		if svc := s.Service(host); svc != nil && svc.Namespace != s.Namespace {
			n++
		}
	}
	return n
}

func (p *planner) workloadDraft(t *target, c *client, name string, selector map[string]string, required needs) *draft {
	d := p.newDraft(t, []*client{c}, required)
	d.sidecar.Meta = p.newMeta(t.namespace, name)
	d.sidecar.Spec.WorkloadSelector = &networking.WorkloadSelector{Labels: selector}
	p.writeHosts(d)
	return d
}

// canary drafts the host list of a namespace for just one of its workloads.
func (p *planner) canary() ([]*draft, error) {
	var t *target
	var c *client
	var matches []string
	for _, candidate := range p.targets {
		for _, member := range candidate.clients {
			if member.name == p.Canary || member.workload() == p.Canary {
				t, c, matches = candidate, member, append(matches, member.workload()+" in "+member.namespace)
			}
		}
	}
	switch {
	case c == nil:
		return nil, fmt.Errorf("--canary %s: no workload with this name has a sidecar proxy", p.Canary)
	case len(matches) > 1:
		return nil, fmt.Errorf("--canary %s matches %s. Specify -n and TYPE/NAME", p.Canary, examples(matches))
	case t.hasSelector():
		return nil, fmt.Errorf("--canary %s: %s already selects this workload. Choose another workload", p.Canary, refText(t.applied.Ref()))
	}
	if reason := p.blindSpot([]*client{c}); reason != "" {
		p.skip("Canary Sidecar for "+c.workload(), reason)
		return nil, nil
	}
	selector := p.selectorFor(c, true)
	if selector == nil {
		return nil, fmt.Errorf("--canary %s: this workload's pod labels also match another workload, so a Sidecar cannot select it alone. "+
			"Choose a different workload", p.Canary)
	}
	return []*draft{p.workloadDraft(t, c, c.name+"-canary", selector, t.needs)}, nil
}

// selectorFor finds labels that select all pods of the client and no other workload, or nil.
func (p *planner) selectorFor(c *client, anyLabel bool) map[string]string {
	common := maps.Clone(c.samples[0].Pod.Labels)
	maps.DeleteFunc(common, func(key, value string) bool {
		return value == "" || generatedLabel(key) ||
			slices.ContainsFunc(c.proxies, func(proxy *mesh.Proxy) bool { return proxy.Labels.Get(key) != value })
	})
	var candidates []map[string]string
	for _, key := range []string{"app", "app.kubernetes.io/name"} {
		if value := common[key]; value != "" {
			candidates = append(candidates, map[string]string{key: value})
		}
	}
	if anyLabel && len(common) > 0 {
		candidates = append(candidates, common)
	}
	var others []*mesh.Proxy
	for _, other := range p.allClients() {
		if other != c && other.namespace == c.namespace {
			others = append(append(others, other.samples...), other.proxies...)
		}
	}
	for _, selector := range candidates {
		if !slices.ContainsFunc(others, func(proxy *mesh.Proxy) bool { return proxy.Labels.Include(selector) }) {
			return selector
		}
	}
	return nil
}

// generatedLabel reports a label that a controller or the injector sets, which the next pod may not have.
func generatedLabel(key string) bool {
	return strings.Contains(key, "istio.io/") || strings.HasPrefix(key, "topology.") ||
		slices.ContainsFunc([]string{"-hash", "-uid", "-index", "-generation", "pod-name", "job-name"}, func(suffix string) bool {
			return strings.HasSuffix(key, suffix)
		})
}
