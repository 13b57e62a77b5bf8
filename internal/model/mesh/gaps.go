package mesh

import (
	"slices"
	"sort"
	"strconv"
	"strings"

	typev1beta1 "istio.io/api/type/v1beta1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/hostname"
	"github.com/mesh-audit/mesh-audit/internal/resource/inferencepool"
	"github.com/mesh-audit/mesh-audit/internal/resource/trafficextension"
)

// gaps collects what the model leaves out of a mesh.
type gaps struct {
	list   []result.Gap
	told   map[gapKey]bool
	shared map[sharedGapKey]*sharedGap
}

// gapKey tells gaps apart.
type gapKey struct {
	kind   result.GapKind
	object result.Ref
	text   string
}

// sharedGapKey tells those apart that several proxies may share.
type sharedGapKey struct {
	kind result.GapKind
	text string
}

// sharedGap is a gap in the list with its proxies.
type sharedGap struct {
	at      int
	proxies map[string]bool
}

func newGaps() *gaps { return &gaps{told: map[gapKey]bool{}, shared: map[sharedGapKey]*sharedGap{}} }

func (g *gaps) add(gap result.Gap) {
	if key := (gapKey{gap.Kind, gap.Object, gap.Text}); !g.told[key] {
		g.told[key] = true
		g.list = append(g.list, gap)
	}
}

// forProxy notes a gap of one proxy, together with others' of the same text,
// which are told of the first one's object.
func (g *gaps) forProxy(gap result.Gap, proxy string) {
	key := sharedGapKey{gap.Kind, gap.Text}
	known := g.shared[key]
	if known == nil {
		known = &sharedGap{at: len(g.list), proxies: map[string]bool{}}
		g.shared[key] = known
		g.list = append(g.list, gap)
	}
	if !known.proxies[proxy] {
		known.proxies[proxy] = true
		g.list[known.at].Proxies = append(g.list[known.at].Proxies, proxy)
	}
}

// absorb notes all that other has noted.
func (g *gaps) absorb(other *gaps) {
	shared := make([]bool, len(other.list))
	for _, s := range other.shared {
		shared[s.at] = true
	}
	for i, gap := range other.list {
		if !shared[i] {
			g.add(gap)
			continue
		}
		proxies := gap.Proxies
		gap.Proxies = nil
		for _, proxy := range proxies {
			g.forProxy(gap, proxy)
		}
	}
}

// unmodelled notes an object whose effect on all proxies is unknown.
func (g *gaps) unmodelled(object result.Ref, text string) {
	g.add(result.Gap{Kind: result.Unmodelled, Object: object, All: true, Text: text})
}

// all notes a limit that no single object has.
func (g *gaps) all(text string) {
	g.add(result.Gap{Kind: result.Unmodelled, All: true, Text: text})
}

// everywhere are the kinds outside Istio's own whose reach is not the namespace
// that they are in; those of the Gateway API are in snapshots of format 2 and less.
var everywhere = []string{
	"BackendTLSPolicy", "Gateway", "GRPCRoute", "HTTPRoute", "InferencePool", "ListenerSet",
	"ReferenceGrant", "ServiceExport", "ServiceImport", "TCPRoute", "TLSRoute", "XBackend", "XBackendTrafficPolicy", "XListenerSet",
}

// objectGaps notes the objects of kinds that istiod reads and the model does not,
// with the proxies that each may touch.
func (m *Mesh) objectGaps(g *gaps) {
	for i := range m.Snapshot.AuthorizationPolicies {
		policy := &m.Snapshot.AuthorizationPolicies[i]
		isRoute := func(target *typev1beta1.PolicyTargetReference) bool { return target.GetKind() == "HTTPRoute" }
		if isRoute(policy.Spec.GetTargetRef()) || slices.ContainsFunc(policy.Spec.GetTargetRefs(), isRoute) { // FLAG-97
			g.unmodelled(policy.Ref(), "a policy that targets an HTTPRoute is not modeled. "+
				"It applies only if istiod has ENABLE_GATEWAY_API_HTTPROUTE_AUTH=true")
		}
	}
	for i := range m.Snapshot.Unmodelled {
		object := &m.Snapshot.Unmodelled[i]
		if object.Kind == inferencepool.Kind {
			poolGap(object, g)
			continue
		}
		if m.isPredictedExtension(object) {
			continue
		}
		gap := result.Gap{Kind: result.Unmodelled, Object: object.Ref(), Text: object.Kind + " is not modeled"}
		if object.Kind == trafficextension.Kind {
			gap.Text = "this TrafficExtension is not modeled. It needs Istio 1.30 or later, only known fields, and either wasm.url or lua.inlineCode"
		}
		kind, _, _ := strings.Cut(object.Kind, ".") // without the group
		if kind == "UDPRoute" {                     // GWA-13
			gap.Text = "istiod ignores UDPRoutes"
			g.add(gap)
			continue
		}
		gap.All = object.Namespace == "" || slices.Contains(everywhere, kind)
		for _, view := range m.Views {
			if object.Namespace == view.RootNamespace {
				gap.All = true
			}
			if gap.All || !view.reads(&object.Meta) {
				continue
			}
			gap.Proxies = append(gap.Proxies, view.proxyNames(func(p *Proxy) bool {
				return p.Namespace == object.Namespace
			})...)
		}
		if gap.All {
			gap.Proxies = nil
		}
		sort.Strings(gap.Proxies)
		g.add(gap)
	}
}

// proxyNames are "namespace/name" of the proxies that match.
func (v *View) proxyNames(match func(*Proxy) bool) []string {
	var out []string
	for _, p := range v.Proxies {
		if match(p) {
			out = append(out, p.Namespace+"/"+p.Name)
		}
	}
	return out
}

// istiodRef names the view's istiod, or the mesh ConfigMap's namespace alone.
func (v *View) istiodRef() result.Ref {
	if v.Istiod == nil {
		return result.Ref{}
	}
	return v.Istiod.Ref()
}

// settingGaps notes what of a view's settings the model does not know.
func (v *View) settingGaps(g *gaps) {
	for _, name := range v.Flags.Unknown {
		g.unmodelled(v.istiodRef(), "istiod variable "+name+" is set, but its effect is not modeled")
	}
	if text := v.UnknownVersion(); text != "" {
		g.unmodelled(v.istiodRef(), text)
	}
	for _, version := range v.NewerPatches() {
		g.add(result.Gap{Kind: result.Assumed, Object: v.istiodRef(), All: true, Counted: true, Text: NewerPatchText(version)})
	}
	if v.Istiod != nil && v.VersionAssumed {
		g.add(result.Gap{Kind: result.Assumed, Object: v.Istiod.Ref(), All: true,
			Text: "no Istio version was found in istiod's image " + strconv.Quote(v.Istiod.Image) +
				" or in its labels, so Istio " + v.Version.String() +
				" is assumed"})
	}
	v.ambientGaps(g)
	if v.Istiod != nil {
		for _, e := range v.Istiod.Env {
			if e.From != "" && isFlag(e.Name) {
				g.unmodelled(v.istiodRef(), "istiod variable "+e.Name+" comes from "+e.From+", which mesh-audit does not read. "+
					"The variable is assumed to have its default value")
			}
		}
	}
	if names := v.proxyNames(func(p *Proxy) bool { return p.Metadata.IsTrue("ENABLE_SELF_DISCOVERY") }); len(names) > 0 {
		g.add(result.Gap{Kind: result.Unmodelled, Proxies: names,
			Text: "ISTIO_META_ENABLE_SELF_DISCOVERY is enabled, but the predicted configuration omits the local_cluster endpoints that this " +
				"setting adds"})
	}
	if names := v.proxyNames((*Proxy).waitsForConnect); len(names) > 0 {
		g.add(result.Gap{Kind: result.Unmodelled, Proxies: names,
			Text: "ISTIO_META_ENABLE_HBONE_CONNECT_WAIT is enabled, but the predicted clusters omit the transport socket and " +
				"connection pool that this setting adds"})
	}
	v.panicGaps(g)
	if n := v.unallocated(); n > 0 {
		g.all(strconv.Itoa(n) + " ServiceEntry hosts have no auto-allocated IP address in the ServiceEntry status. For proxies that use DNS " +
			"proxying, the predicted configuration therefore omits these addresses")
	}
}

func (v *View) severalNetworks() bool {
	if len(v.Networks.GetNetworks()) > 1 {
		return true
	}
	network, found := "", false
	for i := range v.Endpoints.Rows {
		switch row := &v.Endpoints.Rows[i]; {
		case !found:
			network, found = row.Network, true
		case row.Network != network:
			return true
		}
	}
	return false
}

// unallocated counts the hosts that istiod's controller would give addresses to
// and that have none, if some proxy uses such addresses (REG-21).
func (v *View) unallocated() int {
	if !v.Flags.IPAutoallocate || !slices.ContainsFunc(v.Proxies, (*Proxy).UsesAutoAllocated) {
		return 0
	}
	n := 0
	for _, s := range v.Services {
		if s.Entry != nil && s.Address == UnspecifiedIPv4 && s.AutoV4 == "" && s.AutoV6 == "" && s.Resolution != Passthrough &&
			!strings.EqualFold(s.Labels[autoallocateLabel], "false") && (!hostname.IsWildcard(s.Host) || s.Resolution == DynamicDNS) {
			n++
		}
	}
	return n
}

func isFlag(name string) bool {
	return slices.ContainsFunc(flags, func(f flag) bool { return f.name == name })
}

func sortGaps(list []result.Gap) {
	sort.SliceStable(list, func(i, j int) bool {
		a, b := list[i], list[j]
		if a.Object.Kind != b.Object.Kind {
			return a.Object.Kind < b.Object.Kind
		}
		if a.Object.Namespace != b.Object.Namespace {
			return a.Object.Namespace < b.Object.Namespace
		}
		if a.Object.Name != b.Object.Name {
			return a.Object.Name < b.Object.Name
		}
		return a.Text < b.Text
	})
}
