package patch

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"

	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// maxProxyVersionLen bounds match.proxy.proxyVersion: a longer expression matches no proxy.
const maxProxyVersionLen = 1024

// Patch is one entry of an EnvoyFilter's configPatches.
type Patch struct {
	Filter    *snapshot.EnvoyFilter
	Index     int // in spec.configPatches
	ApplyTo   networking.EnvoyFilter_ApplyTo
	Operation networking.EnvoyFilter_Patch_Operation // as istiod takes it: INSERT_* of a thing without order is ADD
	Match     *networking.EnvoyFilter_EnvoyConfigObjectMatch
	Patch     *networking.EnvoyFilter_Patch // Value may be nil
}

// in reports that the patch is for the context.
func (p *Patch) in(context networking.EnvoyFilter_PatchContext) bool {
	return p.Match.GetContext() == networking.EnvoyFilter_ANY || p.Match.GetContext() == context
}

// Field names the patch within its object.
func (p *Patch) Field() string {
	return "spec.configPatches[" + strconv.Itoa(p.Index) + "]"
}

// Set are the patches that apply to a proxy, in istiod's order. Two
// proxies with the same patches share one, so its address serves in keys.
type Set struct {
	byApplyTo map[networking.EnvoyFilter_ApplyTo][]*Patch
	// Filters are the EnvoyFilters selected, whether or not a patch of theirs
	// matches the proxy's version and metadata, in istiod's order.
	Filters []*snapshot.EnvoyFilter
}

// Of returns the patches of one kind, in order; none for a nil e.
func (e *Set) Of(kind networking.EnvoyFilter_ApplyTo) []*Patch {
	if e == nil {
		return nil
	}
	return e.byApplyTo[kind]
}

// RemovesFromListeners reports whether a patch can remove a listener, a filter chain or a connection manager.
func (e *Set) RemovesFromListeners() bool {
	removes := func(p *Patch) bool {
		return p.Operation == networking.EnvoyFilter_Patch_REMOVE || p.Operation == networking.EnvoyFilter_Patch_REPLACE
	}
	return slices.ContainsFunc(e.Of(networking.EnvoyFilter_LISTENER), removes) ||
		slices.ContainsFunc(e.Of(networking.EnvoyFilter_FILTER_CHAIN), removes) ||
		slices.ContainsFunc(e.Of(networking.EnvoyFilter_NETWORK_FILTER), removes)
}

// adding are the patches that add something of a kind in a context. One for any
// context does not add to what is inbound.
func (e *Set) adding(kind networking.EnvoyFilter_ApplyTo, context networking.EnvoyFilter_PatchContext) []*Patch {
	var out []*Patch
	for _, p := range e.Of(kind) {
		everywhere := p.Match.GetContext() == networking.EnvoyFilter_ANY && context == networking.EnvoyFilter_SIDECAR_INBOUND
		if p.Operation == networking.EnvoyFilter_Patch_ADD && p.in(context) && !everywhere {
			out = append(out, p)
		}
	}
	return out
}

// patchIndex is the EnvoyFilters of a view by namespace, and what was looked
// up so far.
type patchIndex struct {
	byNamespace map[string][]*indexedFilter
	distinct    map[string]*Set // by the patches' positions
}

// indexedFilter is an EnvoyFilter with its usable patches.
type indexedFilter struct {
	*snapshot.EnvoyFilter
	pos     int // in View.EnvoyFilters
	patches []*Patch
	version []*regexp.Regexp // per patch; nil: any version
	never   []bool           // per patch: matches no proxy
}

// For returns the EnvoyFilter patches that apply to a proxy: those of
// the root namespace and of its own, by workloadSelector or targetRefs, then
// by match.proxy (CDS-16, VIS-11; Istio pilot/pkg/model/push_context.go
// EnvoyFilters, policyattachment.go). It is nil if no EnvoyFilter is selected.
func (b *Patcher) For(p *mesh.Proxy) *Set {
	if b.patches == nil {
		b.patches = indexFilters(b.View.EnvoyFilters)
	}
	root := b.View.RootNamespace
	var selected []*indexedFilter
	for _, namespace := range slices.Compact([]string{root, p.Namespace}) {
		if namespace == "" {
			continue
		}
		for _, f := range b.patches.byNamespace[namespace] {
			if scope.Attaches(scope.EnvoyFilterPolicy{EnvoyFilter: f.Spec}, f.Namespace, p) {
				selected = append(selected, f)
			}
		}
	}
	if len(selected) == 0 {
		return nil
	}
	slices.SortStableFunc(selected, func(x, y *indexedFilter) int { return compareFilters(x.EnvoyFilter, y.EnvoyFilter, root) })
	return b.patches.intern(selected, p)
}

// compareFilters is istiod's order of the EnvoyFilters of one proxy: priority,
// the root namespace first, creation, name.
func compareFilters(x, y *snapshot.EnvoyFilter, root string) int {
	return cmp.Or(
		cmp.Compare(x.Spec.GetPriority(), y.Spec.GetPriority()),
		cmp.Compare(notIn(x.Namespace, root), notIn(y.Namespace, root)),
		cmp.Compare(x.Created, y.Created),
		cmp.Compare(x.Name+"."+x.Namespace, y.Name+"."+y.Namespace),
	)
}

func notIn(namespace, root string) int {
	if namespace == root {
		return 0
	}
	return 1
}

// intern collects the patches of the selected filters that match the proxy.
func (x *patchIndex) intern(selected []*indexedFilter, p *mesh.Proxy) *Set {
	key := make([]byte, 0, 64)
	matching := make([]*Patch, 0, 16)
	for _, f := range selected {
		key = append(strconv.AppendInt(key, int64(f.pos), 10), ':')
		for i, patch := range f.patches {
			if !f.never[i] && proxyMatches(patch.Match.GetProxy(), f.version[i], p) {
				key = append(strconv.AppendInt(key, int64(i), 10), ',')
				matching = append(matching, patch)
			}
		}
		key = append(key, ';')
	}
	if known := x.distinct[string(key)]; known != nil {
		return known
	}
	out := &Set{byApplyTo: map[networking.EnvoyFilter_ApplyTo][]*Patch{}}
	for _, f := range selected {
		out.Filters = append(out.Filters, f.EnvoyFilter)
	}
	for _, patch := range matching {
		out.byApplyTo[patch.ApplyTo] = append(out.byApplyTo[patch.ApplyTo], patch)
	}
	x.distinct[string(key)] = out
	return out
}

// indexFilters reads the patches of all EnvoyFilters once.
func indexFilters(filters []*snapshot.EnvoyFilter) *patchIndex {
	x := &patchIndex{byNamespace: map[string][]*indexedFilter{}, distinct: map[string]*Set{}}
	for pos, f := range filters {
		indexed := &indexedFilter{EnvoyFilter: f, pos: pos}
		for i, cp := range f.Spec.GetConfigPatches() {
			if cp.GetPatch() == nil {
				continue
			}
			patch := &Patch{
				Filter: f, Index: i, ApplyTo: cp.GetApplyTo(), Patch: cp.GetPatch(),
				Operation: orderless(cp.GetApplyTo(), cp.GetPatch().GetOperation()), Match: cp.GetMatch(),
			}
			if patch.Match == nil {
				patch.Match = &networking.EnvoyFilter_EnvoyConfigObjectMatch{}
			}
			expr, never := versionExpression(patch.Match.GetProxy().GetProxyVersion())
			indexed.patches = append(indexed.patches, patch)
			indexed.version = append(indexed.version, expr)
			indexed.never = append(indexed.never, never)
		}
		x.byNamespace[f.Namespace] = append(x.byNamespace[f.Namespace], indexed)
	}
	return x
}

// orderless turns INSERT_* into ADD where the things patched have no order.
func orderless(kind networking.EnvoyFilter_ApplyTo, op networking.EnvoyFilter_Patch_Operation) networking.EnvoyFilter_Patch_Operation {
	switch op {
	case networking.EnvoyFilter_Patch_INSERT_AFTER, networking.EnvoyFilter_Patch_INSERT_BEFORE, networking.EnvoyFilter_Patch_INSERT_FIRST:
	default:
		return op
	}
	switch kind {
	case networking.EnvoyFilter_HTTP_FILTER, networking.EnvoyFilter_NETWORK_FILTER,
		networking.EnvoyFilter_HTTP_ROUTE, networking.EnvoyFilter_LISTENER_FILTER:
		return op
	}
	return networking.EnvoyFilter_Patch_ADD
}

// versionExpression compiles a proxyVersion. A broken expression is no
// condition, as in istiod; a very long one matches nothing.
func versionExpression(s string) (expr *regexp.Regexp, never bool) {
	if s == "" {
		return nil, false
	}
	if len(s) > maxProxyVersionLen {
		return nil, true
	}
	expr, err := regexp.Compile(s)
	if err != nil {
		return nil, false
	}
	return expr, false
}

// proxyMatches tests match.proxy of a patch.
func proxyMatches(match *networking.EnvoyFilter_ProxyMatch, version *regexp.Regexp, p *mesh.Proxy) bool {
	if match == nil {
		return true
	}
	if version != nil {
		v := p.Version.String()
		if v == "" || !version.MatchString(v) {
			return false
		}
	}
	for k, v := range match.GetMetadata() {
		if p.Metadata.Raw[k] != v {
			return false
		}
	}
	return true
}
