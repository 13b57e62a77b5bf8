package explain

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/cause"
	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/audit/scope"
	"github.com/mesh-audit/mesh-audit/internal/shared/unseen"
)

// Host says which proxies know a host, and which do not, in groups with the reason. The
// host may be short (NAME.NAMESPACE). nil: neither a service nor a VirtualService has it.
func Host(m *mesh.Mesh, host string) *result.HostReport {
	out := &result.HostReport{APIVersion: result.APIVersion, Kind: result.KindHostReport, Groups: []result.HostGroup{}}
	groups := map[groupKey]*group{}
	var order []*group
	for _, view := range m.Views {
		a := newAudience(view, host)
		if a == nil {
			continue
		}
		out.Host = a.host
		for _, ref := range a.objects() {
			if !slices.Contains(out.Objects, ref) {
				out.Objects = append(out.Objects, ref)
			}
		}
		for _, p := range slices.Concat(view.Proxies, view.Ztunnels) {
			if p.Pod.Idle && !unseen.IsSidecar(p.Pod) {
				continue
			}
			key, sidecar := a.of(p)
			key.isAssumed = p.Pod.Idle
			g := groups[key]
			if g == nil {
				g = &group{HostGroup: result.HostGroup{Knows: key.knows, Because: a.because(p, key), Rule: key.rule}, sidecars: map[result.Ref]bool{}, workloads: map[string]bool{}}
				g.isAssumed = key.isAssumed
				groups[key] = g
				order = append(order, g)
			}
			if !sidecar.IsZero() {
				g.sidecars[sidecar] = true
			}
			g.Proxies = append(g.Proxies, p.Namespace+"/"+p.QualifiedName())
			g.workloads[cmp.Or(unseen.For(p.Pod), nameOf(p))] = true
		}
	}
	if out.Host == "" {
		return nil
	}
	for _, g := range order {
		slices.Sort(g.Proxies)
		g.Workloads, g.Sidecars = slices.Sorted(maps.Keys(g.workloads)), len(g.sidecars)
		if g.isAssumed {
			out.Assumed = append(out.Assumed, g.HostGroup)
			continue
		}
		out.Proxies += len(g.Proxies)
		if g.Knows {
			out.Known += len(g.Proxies)
		}
		out.Groups = append(out.Groups, g.HostGroup)
	}
	slices.SortStableFunc(out.Groups, func(a, b result.HostGroup) int {
		if a.Knows != b.Knows {
			return map[bool]int{true: -1, false: 1}[a.Knows]
		}
		return len(b.Proxies) - len(a.Proxies)
	})
	return out
}

type group struct {
	result.HostGroup
	sidecars  map[result.Ref]bool
	workloads map[string]bool
	isAssumed bool
}

// groupKey is by what proxies know a host or not.
type groupKey struct {
	revision string
	knows    bool
	kind     mesh.ProxyKind
	gate     string     // the rule that lets the host in; of an absence what keeps it away
	sidecar  bool       // a Sidecar applies
	rule     result.Ref // the DestinationRule
	route    result.Ref // the VirtualService, where there is no service
	field    string     // of it: the host

	isAssumed bool
}

// audience asks the scopes of one view for a host.
type audience struct {
	view   *mesh.View
	host   string
	rec    *scope.Recorder
	scoper *scope.Scoper
	routes []*mesh.VirtualService // that have the host
}

// newAudience finds what is meant by a host; nil: nothing has it.
func newAudience(view *mesh.View, asked string) *audience {
	asked = strings.ToLower(strings.TrimSuffix(asked, "."))
	a := &audience{view: view, rec: scope.NewRecorder()}
	for _, name := range []string{asked, asked + ".svc." + view.Domain, asked + "." + view.Domain} {
		if a.host == "" && len(view.ServicesByHost(name)) > 0 {
			a.host = name
		}
	}
	for _, vs := range view.VirtualServices {
		if slices.ContainsFunc(vs.Spec.GetHosts(), func(h string) bool { return h != "*" && cause.Covers(h, cmp.Or(a.host, asked)) }) {
			a.routes = append(a.routes, vs)
		}
	}
	if a.host == "" && len(a.routes) > 0 {
		a.host = asked
	}
	if a.host == "" {
		return nil
	}
	a.scoper = scope.NewScoper(view, a.rec)
	return a
}

func (a *audience) objects() (out []result.Ref) {
	for _, svc := range a.view.ServicesByHost(a.host) {
		out = append(out, svc.Ref)
	}
	for _, vs := range a.routes {
		out = append(out, vs.Ref())
	}
	return out
}

// of says by what a proxy knows the host or not, and which Sidecar applies.
func (a *audience) of(p *mesh.Proxy) (key groupKey, sidecar result.Ref) {
	if key, ok := a.ambientKey(p); ok {
		return key, sidecar
	}
	s := a.scoper.For(p)
	key = groupKey{revision: a.view.Revision, kind: p.Kind, sidecar: s.Sidecar != nil}
	if s.Sidecar != nil {
		sidecar = s.Sidecar.Ref()
	}
	svc := s.Service(a.host)
	if svc != nil && len(s.Services) != len(s.Visible) && !slices.Contains(s.Services, svc) {
		key.gate, svc = "filtered", nil // a gateway's clusters are
	}
	if svc != nil {
		key.knows, key.gate = true, a.rec.Reasons()[svc.Because].Rule
		if rule := s.DestinationRule(svc.Service, p); rule != nil {
			key.rule = rule.From[0].Ref()
		}
		return key, sidecar
	}
	if vs := a.routed(p, s); vs != nil {
		key.knows, key.route, key.field = true, vs.Ref(), vs.Field("spec.hosts")
		return key, sidecar
	}
	if !slices.ContainsFunc(a.view.ServicesByHost(a.host), func(svc *mesh.Service) bool { return a.scoper.Visible(svc, p.Namespace) }) {
		return groupKey{revision: key.revision, gate: "hidden"}, result.Ref{}
	}
	return key, sidecar
}

// because words the reason of a group by one of its proxies.
func (a *audience) because(p *mesh.Proxy, key groupKey) result.Cause {
	if c := ambientReason(key); c.Text != "" {
		return c
	}
	if !key.route.IsZero() {
		return result.Cause{Object: key.route, Field: key.field, Text: "this resource defines routes for the host"}
	}
	if key.knows {
		reason := a.rec.Reasons()[a.scoper.For(p).Service(a.host).Because]
		return result.Cause{Object: reason.Object, Field: reason.Field, Text: reason.Text}
	}
	rec := scope.NewExplainRecorder(func(subject string) bool { return cause.Covers(subject, a.host) })
	scope.NewScoper(a.view, rec).For(p)
	found := cause.Of(rec.Exclusions(), func(r *result.Reason) bool { return !strings.HasPrefix(r.Rule, "DR-") })
	switch {
	case len(found) == 0 && p.Kind == mesh.RouterProxy:
		return result.Cause{Text: "no VirtualService for this host is bound to the proxy's Gateways"}
	case len(found) == 0:
		return result.Cause{Text: "no VirtualService for this host applies to sidecars, because spec.gateways omits \"mesh\""}
	}
	if text, named := strings.CutSuffix(found[0].Text, " namespace "+p.Namespace); named { // a group spans namespaces
		found[0].Text = text + " their namespaces"
	}
	return found[0]
}

// routed is a VirtualService with the host whose routes the proxy has; nil: none.
func (a *audience) routed(p *mesh.Proxy, s *scope.Scope) *mesh.VirtualService {
	if len(a.routes) == 0 {
		return nil
	}
	has := func(list []*mesh.VirtualService) *mesh.VirtualService {
		for _, vs := range list {
			if slices.Contains(a.routes, vs) {
				return vs
			}
		}
		return nil
	}
	for _, l := range s.Egress {
		if vs := has(l.VirtualServices); vs != nil {
			return vs
		}
	}
	if p.Kind != mesh.RouterProxy {
		return nil
	}
	for _, name := range a.scoper.MergedGateway(p).Names {
		if vs := has(a.scoper.GatewayVirtualServices(p.Namespace, name)); vs != nil {
			return vs
		}
	}
	return nil
}
