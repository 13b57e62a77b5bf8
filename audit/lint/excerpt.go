package lint

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"
	"sync"
	"unicode"

	"google.golang.org/protobuf/proto"
	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit"
	"github.com/mesh-audit/mesh-audit/audit/edit"
	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/audit/snapshot"
)

// A mesh is large if its scopes have more clusters than this in total. A fix is then tried on an excerpt of the mesh.
const maxClustersPerTry = 5000

// excerpt is the part of a large mesh that an edit concerns.
type excerpt struct {
	edited     string          // the namespace of the edited object
	namespaces map[string]bool // whose Services, pods and routes are kept
	pods       map[string]bool // whose proxies are predicted
	// omitted are the resources that have nothing to do with hosts, even in those namespaces. Both can be nil.
	omitted map[snapshot.Key]bool
	hosts   []string
}

// isLarge reports whether fixes are tried on excerpts.
func (p *Pass) isLarge() bool {
	clusters := 0
	for s := range p.scopes() {
		clusters += len(s.Resources.CDS)
	}
	return clusters > maxClustersPerTry
}

// excerptsWithin returns the excerpts on which an edit can be tried, the smallest first. It does not change the pass.
func (p *Pass) excerptsWithin(byNamespace *excerpt, e *result.Fix, f *finding) []*excerpt {
	hosts := p.hostsOfEdit(e, f)
	if hosts == nil {
		return []*excerpt{byNamespace}
	}
	byHost := *byNamespace
	byHost.hosts, byHost.omitted = hosts, unrelatedTo(p.Mesh.Views[0], hosts, &byHost)
	return []*excerpt{&byHost, byNamespace}
}

// hostsOfEdit returns the hosts that a finding and its fix name. It returns nil if the edit can also affect other hosts.
func (p *Pass) hostsOfEdit(e *result.Fix, f *finding) []string {
	edited, err := edit.Apply(p.input(), e)
	if err != nil || len(p.Mesh.Views) != 1 || p.Mesh.Multicluster() {
		return nil
	}
	view, objects := p.Mesh.Views[0], []result.Ref{e.Object, f.Object}
	var hosts []string
	if d := f.dead; d != nil {
		hosts, objects = append(hosts, strings.ToLower(d.Host)), append(objects, d.route)
	}
	for _, object := range objects {
		key := objectKey(object)
		for _, snap := range []*snapshot.Snapshot{p.input(), edited} {
			vs, rule := snapshot.Find(snap.VirtualServices, key), snapshot.Find(snap.DestinationRules, key)
			switch {
			case key.Kind == "VirtualService" && vs != nil && routesByHost(vs.Spec):
				hosts = append(hosts, namedHosts(view, vs.Namespace, vs.Spec)...)
			case key.Kind == "DestinationRule" && rule != nil:
				hosts = append(hosts, strings.ToLower(view.ResolveHost(rule.Spec.GetHost(), rule.Namespace)))
			case key.Kind != "DestinationRule" || snap == edited: // the fix can add a DestinationRule
				return nil
			}
		}
	}
	slices.Sort(hosts)
	return slices.Compact(hosts)
}

// unrelatedTo returns the resources that no request to one of the hosts depends on, if it comes from a pod of the excerpt.
func unrelatedTo(view *mesh.View, hosts []string, x *excerpt) map[snapshot.Key]bool {
	routes, unrelated := view.Home.Snapshot.VirtualServices, map[snapshot.Key]bool{}
	named := make([][]string, len(routes))
	entries, needed := slices.Clone(hosts), slices.Clone(hosts) // clients call the entries to reach the hosts
	for i, vs := range routes {
		if named[i] = namedHosts(view, vs.Namespace, vs.Spec); overlap(named[i], hosts) {
			entries = append(entries, named[i][:len(vs.Spec.GetHosts())]...)
		}
	}
	for i, vs := range routes {
		if !routesByHost(vs.Spec) || overlap(named[i][:len(vs.Spec.GetHosts())], entries) {
			needed = append(needed, named[i]...)
		} else {
			unrelated[objectKey(vs.Ref())] = true
		}
	}
	for _, proxy := range view.Proxies {
		if x.predicts(proxy) {
			for _, target := range proxy.Targets {
				needed = append(needed, target.Service.Host)
			}
		}
	}
	for _, svc := range view.Services {
		if svc.Resolution == mesh.Alias || len(svc.Aliases) > 0 {
			needed = append(needed, svc.Host)
		}
	}
	slices.Sort(needed)
	needed = slices.Compact(needed)
	for _, svc := range view.Services {
		if svc.Kubernetes && !overlap([]string{svc.Host}, needed) {
			unrelated[objectKey(svc.Ref)] = true
		}
	}
	omitWorkloads(view, x, unrelated)
	for _, rule := range view.Home.Snapshot.DestinationRules {
		if !overlap([]string{strings.ToLower(view.ResolveHost(rule.Spec.GetHost(), rule.Namespace))}, needed) {
			unrelated[objectKey(rule.Ref())] = true
		}
	}
	return unrelated
}

// omitWorkloads adds the endpoints of omitted Services, and the proxies that serve no other Service, unless the excerpt predicts them.
func omitWorkloads(view *mesh.View, x *excerpt, omitted map[snapshot.Key]bool) {
	for i := range view.Home.Snapshot.Slices {
		if s := &view.Home.Snapshot.Slices[i]; omitted[snapshot.Key{Kind: "Service", Namespace: s.Namespace, Name: s.Service}] {
			omitted[s.Key()] = true
		}
	}
	for _, proxy := range view.Proxies {
		serves := slices.ContainsFunc(proxy.Targets, func(t mesh.ServiceTarget) bool { return !omitted[objectKey(t.Service.Ref)] })
		if len(proxy.Targets) > 0 && !serves && !x.predicts(proxy) {
			omitted[proxy.Pod.Key()] = true
		}
	}
}

// excerptFor returns the namespaces that a finding and its fix name, with one affected proxy, one sidecar next to the edited object
// and one gateway that routes there.
func (p *Pass) excerptFor(e *result.Fix, f *finding) *excerpt {
	part := &excerpt{edited: cmp.Or(e.Object.Namespace, e.Object.Name), namespaces: map[string]bool{}, pods: map[string]bool{}}
	texts, affected := []string{f.Message, f.Cause, e.YAML}, func(g *result.Group) bool { return f.touched[g] }
	if d := f.dead; d != nil { // only its first group was traced
		texts, affected = append(texts, d.Host, d.route.Namespace), func(g *result.Group) bool { return g == d.groups[0] }
	}
	for _, view := range p.Mesh.Views {
		for _, vs := range view.VirtualServices {
			if vs.Ref() == f.Object || f.dead != nil && vs.Ref() == f.dead.route {
				texts = slices.Concat(texts, vs.Spec.GetHosts(), vs.Spec.GetGateways())
			}
		}
	}
	names := strings.FieldsFunc(strings.Join(texts, " "), func(r rune) bool {
		return r != '-' && !unicode.IsLetter(r) && !unicode.IsDigit(r)
	})
	for _, view := range p.Mesh.Views {
		for _, name := range append(names, f.Object.Namespace, part.edited, view.Namespace, view.RootNamespace) {
			if view.Namespaces[name] != nil {
				part.namespaces[name] = true
			}
		}
	}
	for _, wanted := range []func(*result.Group) bool{
		affected,
		func(g *result.Group) bool { return g.Kind == result.Sidecar && g.Namespace == part.edited },
		func(g *result.Group) bool { return g.Kind == result.Router && p.routesInto(g, part.edited) },
	} {
		for g, proxy := range p.ofKind(result.Sidecar, result.Router, result.Waypoint) {
			if wanted(g) {
				part.namespaces[g.Namespace], part.pods[g.Namespace+"/"+proxy.QualifiedName()] = true, true
				break
			}
		}
	}
	return part
}

// routesInto reports whether a gateway has a route to a Service of a namespace.
func (p *Pass) routesInto(g *result.Group, namespace string) bool {
	for cluster := range p.leads(p.Audit.ScopeByID(g.Scope)) {
		if strings.Contains(cluster, "."+namespace+".svc.") {
			return true
		}
	}
	return false
}

func (x *excerpt) compute(snap *snapshot.Snapshot) (*audit.Computation, error) {
	return audit.Compute(snap, audit.Options{Select: audit.Selection{Pods: x.pods}, Brief: true, Parts: true, Messages: true, Watch: Watched})
}

// of omits the Services and pods of other namespaces, and their routes unless those lead to the edited namespace.
func (x *excerpt) of(snap *snapshot.Snapshot) *snapshot.Snapshot {
	out := snap.Around(x.namespaces)
	unrelated := func(vs snapshot.Config[*networking.VirtualService]) bool {
		text, _ := proto.Marshal(vs.Spec) // cannot fail for a decoded message
		return !x.namespaces[vs.Namespace] && len(vs.Spec.GetHosts()) > 0 && !bytes.Contains(text, []byte("."+x.edited+".svc."))
	}
	out.VirtualServices = slices.DeleteFunc(slices.Clone(out.VirtualServices), unrelated)
	return out.With(func(m *snapshot.Meta) bool { return x.omitted[m.Key()] }, &snapshot.Snapshot{})
}

func (x *excerpt) predicts(p *mesh.Proxy) bool {
	return x.namespaces[p.Namespace] && x.pods[p.Namespace+"/"+p.QualifiedName()]
}

// control is an excerpt without an edit. The excerpt has findings of its own, so an edit is compared with it and not with the whole mesh.
type control struct {
	*excerpt
	mu   sync.Mutex
	pass *Pass // its rules run on demand; nil until the excerpt is predicted
}

// controlFor returns the first excerpt that has a finding, or nil. It can be called concurrently.
func (p *Pass) controlFor(excerpts []*excerpt, f *finding, o *Options) *control {
	for _, x := range excerpts {
		key := fmt.Sprint(x.edited, x.namespaces, x.pods, x.hosts) // maps are printed in order
		known, _ := p.controls.LoadOrStore(key, &control{excerpt: x})
		if c, _ := known.(*control); c.has(f, p.input(), o) {
			return c
		}
	}
	return nil
}

func (c *control) has(f *finding, whole *snapshot.Snapshot, o *Options) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.pass == nil {
		computed, err := c.compute(c.of(whole))
		if err != nil {
			return false
		}
		c.pass = newPass(computed, o)
	}
	return c.pass.countAt(Find(f.Rule))[placeOfFinding(f)] > 0
}
