package xds

import (
	"cmp"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/listener"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/route"
)

// Projection is what the proxies of one istiod revision get. Its ids are
// local: the facade renumbers them for the whole mesh.
type Projection struct {
	Scopes   []*ScopeResult
	Services []mesh.HostNamespace // that Fans name; without namespace: no service of the scope
	Gaps     []result.Gap

	reasons []result.Reason // of the builder's recorder
	hasGaps bool            // see shared.hasGaps
}

// ScopeResult is one scope with its groups.
type ScopeResult struct {
	result.Scope
	Groups []*GroupResult
	Fans   []TypeFan // what its resources weigh for each service
	scope  *scope.Scope

	keptTypes []string             // see shared.keptTypes
	listeners []*listener.Listener // of Resources.LDS; only with digests, for a later change
	hasGaps   bool                 // see shared.hasGaps
	editable  map[string]bool      // see shared.editable
	excluded  []scope.Exclusion
	uses      *commonUses // shared with similar scopes; can be nil
}

// ListenerExclusions returns the watched decisions that keep something out of the scope's outbound listeners.
func (s *ScopeResult) ListenerExclusions() []scope.Exclusion { return s.excluded }

// NewResources omits the read-only lists that refer to Earlier.Reasons instead of the builder's reasons.
func (s *ScopeResult) NewResources() result.Resources {
	resources := s.Resources
	for _, xdsType := range s.keptTypes {
		*resources.Of(xdsType) = nil
	}
	return resources
}

// Namespace is that of its proxies.
func (s *ScopeResult) Namespace() string { return s.scope.Namespace }

// NamespaceOf tells which namespace's service the scope knows by a host name;
// empty: none.
func (s *ScopeResult) NamespaceOf(host string) string {
	if svc := s.scope.Service(host); svc != nil {
		return svc.Namespace
	}
	return ""
}

// Project computes the given proxies of the builder's view: each distinct
// scope once, each distinct inbound part once.
func (b *Builder) Project(proxies []*mesh.Proxy, progress func(done int)) *Projection {
	scopes := b.membersByScope(proxies)
	out, done := &Projection{}, 0
	finished := func(members *scopeMembers) {
		done += len(members.proxies)
		progress(done)
	}
	if b.usesWorker {
		b.buildWithWorker(scopes, finished)
	}
	for _, members := range scopes {
		if !b.usesWorker {
			b.copyEarlier(members)
			b.buildOutbound(members.shared, members.scope, members.proxies[0])
			finished(members)
		}
		out.Scopes = append(out.Scopes, b.projectScope(members))
		*members = scopeMembers{} // frees the listeners' details
	}
	out.Services, out.reasons, out.hasGaps = b.run.Fans.Names, b.run.Rec.Reasons(), len(b.run.Gaps) > 0
	out.Gaps = slices.Concat(b.run.Gaps, b.run.Scoper.Gaps())
	return out
}

// scopeMembers are the proxies of one scope.
type scopeMembers struct {
	scope     *scope.Scope
	proxies   []*mesh.Proxy
	replicaOf []*mesh.Proxy // for each proxy, the first one with the same workload key

	shared  *shared
	inbound []*result.Resources // for each proxy; nil until it is built
}

func (b *Builder) membersByScope(proxies []*mesh.Proxy) (scopes []*scopeMembers) {
	byScope := map[*scope.Scope]*scopeMembers{}
	for _, p := range runningFirst(proxies) {
		s := b.run.Scoper.For(p)
		if byScope[s] == nil {
			byScope[s] = &scopeMembers{scope: s}
			scopes = append(scopes, byScope[s])
		}
		byScope[s].proxies = append(byScope[s].proxies, p)
	}
	for _, members := range scopes {
		first := map[string]*mesh.Proxy{}
		members.replicaOf = make([]*mesh.Proxy, len(members.proxies))
		for i, p := range members.proxies {
			key := b.workloadKey(members.scope, p)
			if members.replicaOf[i] = first[string(key)]; members.replicaOf[i] == nil {
				first[string(key)], members.replicaOf[i] = p, p
			}
		}
	}
	return scopes
}

// runningFirst keeps an idle proxy from representing a scope, because the size of shared listeners depends on the first proxy's name.
func runningFirst(proxies []*mesh.Proxy) []*mesh.Proxy {
	running := make([]*mesh.Proxy, 0, len(proxies))
	var idle []*mesh.Proxy
	for _, p := range proxies {
		if p.Pod.Idle {
			idle = append(idle, p)
		} else {
			running = append(running, p)
		}
	}
	return append(running, idle...)
}

// shared is what a scope's proxies have in common, with what is needed to tell
// a single proxy's difference.
type shared struct {
	result.Resources
	listeners *listeners // nil for a router
	counts    result.Counts
	bytes     result.Bytes
	fans      []TypeFan
	common    *commonLists
	routes    *route.Alike    // nil if the scope shares no virtual hosts
	hasGaps   bool            // a copy of the resources would not report them
	editable  map[string]bool // the route configurations that route.Builder.Edit accepts, by name
	earlier   *earlierRoutes  // nil if all route configurations have to be built

	keptTypes   []string // of the lists that are taken from an earlier prediction with their reasons
	omitsRoutes bool     // the caller needs only the listeners
}

// projectScope groups the members of a scope, and builds the inbound resources that they still lack.
func (b *Builder) projectScope(members *scopeMembers) *ScopeResult {
	s, sh := members.scope, members.shared
	out := &ScopeResult{Fans: sh.fans, scope: s, hasGaps: sh.hasGaps, editable: sh.editable}
	out.Resources = sh.Resources
	out.By, out.Text = describe(s)
	out.uses = sh.common.uses
	out.keptTypes = sh.keptTypes
	if sh.listeners != nil && b.run.Digests {
		out.listeners = sh.listeners.all
	}
	if sh.listeners != nil {
		out.excluded = sh.listeners.excluded
	}
	own := map[*mesh.Proxy]*ownPart{}
	groups := map[groupKey]*GroupResult{}
	for i, p := range members.proxies {
		part := own[members.replicaOf[i]]
		if part == nil {
			part = &ownPart{groups: map[string]*GroupResult{}}
			own[p] = part
			if built := members.inbound[i]; built != nil {
				part.Resources = *built
			} else {
				part.Resources = b.sharedInbound(s, p, sh)
			}
			part.text = identity(&part.Resources)
		}
		without := sh.ofOwnAddress(p)
		if known := part.groups[p.Workload]; known != nil && len(without) == 0 {
			known.add(p)
			continue
		}
		group, id := sh.group(p, part, without)
		if known := groups[id]; known != nil {
			group = known
		} else {
			groups[id] = group
			out.Groups = append(out.Groups, group)
		}
		group.add(p)
		if len(without) == 0 {
			part.groups[p.Workload] = group
		}
	}
	return out
}

// buildOutbound builds what all proxies of the scope get, with p as their representative.
func (b *Builder) buildOutbound(sh *shared, s *scope.Scope, p *mesh.Proxy) {
	if common, gaps := sh.common, len(b.run.Gaps); common.clusters == nil {
		common.clusters, common.endpoints = b.sharedClusters(s, p)
		sh.hasGaps = len(b.run.Gaps) > gaps
	}
	sh.useClusters()
	b.addRouting(sh, s, p)
}

func (sh *shared) useClusters() {
	sh.use("cds", sh.common.clusters)
	sh.use("eds", sh.common.endpoints)
}

// addRouting adds the outbound resources other than clusters and load assignments.
func (b *Builder) addRouting(sh *shared, s *scope.Scope, p *mesh.Proxy) {
	gaps := len(b.run.Gaps)
	b.addNameTable(sh, s, p)
	b.shareRouting(sh, s, p)
	sh.hasGaps = sh.hasGaps || len(b.run.Gaps) > gaps
}

func (b *Builder) addNameTable(sh *shared, s *scope.Scope, p *mesh.Proxy) {
	if b.listenersOnly {
		return
	}
	if nds := b.clusters.NameTable(s, p); nds != nil {
		sh.use("nds", b.listOf(s, []*result.Resource{nds}))
	}
}

// RecordRouting builds only a proxy's outbound listeners and routes, for the recorder's sake.
func (b *Builder) RecordRouting(p *mesh.Proxy) {
	s := b.run.Scoper.For(p)
	b.shareRouting(&shared{common: b.common(s, p)}, s, p)
}

// shareRouting adds the listeners, with the routes and extension configurations that they refer to.
func (b *Builder) shareRouting(sh *shared, s *scope.Scope, p *mesh.Proxy) {
	switch common := sh.common; s.Kind {
	case mesh.RouterProxy:
		list, names := b.listeners.Gateway(s, p)
		sortByName(list)
		sh.use("lds", b.listOf(s, list))
		slices.Sort(names)
		if !sh.omitsRoutes {
			sh.use("rds", b.routesOf(sh, s, p, slices.Compact(names), b.routes.Gateway))
		}
	case mesh.WaypointProxy:
		sh.use("lds", b.listOf(s, b.listeners.Waypoint(s, p)))
	case mesh.SidecarProxy:
		sh.listeners = b.outboundListeners(common.listeners, s, p)
		if sh.listeners.isKept {
			for _, exclusion := range sh.listeners.excluded {
				b.run.Rec.Record(exclusion)
			}
		}
		sh.use("lds", sh.listeners.list)
		b.addSidecarRoutes(sh, s, p)
	default:
		panic(s.Kind)
	}
	extensions := b.filters.ExtensionConfigs(p, sh.LDS)
	sortByName(extensions)
	sh.use("ecds", b.listOf(s, extensions))
}

// use takes a list in as that of a type.
func (sh *shared) use(xdsType string, l *list) {
	*sh.Of(xdsType) = l.resources
	*sh.counts.Of(xdsType) = len(l.resources)
	*sh.bytes.Of(xdsType) = l.bytes
	sh.counts.Endpoints += l.endpoints
	sh.bytes.Total += l.bytes
	if l.isKept {
		sh.keptTypes = append(sh.keptTypes, xdsType)
	}
	for _, fan := range l.fans {
		sh.fans = append(sh.fans, TypeFan{xdsType, fan})
	}
}

// Outbound returns the resources that all proxies in the scope of p share.
func (b *Builder) Outbound(p *mesh.Proxy) result.Resources {
	s := b.run.Scoper.For(p)
	sh := &shared{common: b.common(s, p)}
	b.buildOutbound(sh, s, p)
	return sh.Resources
}

// InboundKey is equal for the proxies of one scope that have the same inbound resources.
func (b *Builder) InboundKey(p *mesh.Proxy) string {
	return string(b.workloadKey(b.run.Scoper.For(p), p))
}

// Inbound is what a sidecar has for the calls that come to its workload: inbound
// listeners and clusters with their endpoints, and the clusters of no service: what no
// inbound listener has a chain for is passed on to one of these.
func (b *Builder) Inbound(p *mesh.Proxy) result.Resources {
	s := b.run.Scoper.For(p)
	own := b.inbound(s, p, &shared{})
	own.CDS = append(own.CDS, b.clusters.Other(s, p)...)
	sortByName(own.CDS)
	return own
}

// inbound builds what a proxy has beside the scope's.
func (b *Builder) inbound(s *scope.Scope, p *mesh.Proxy, sh *shared) result.Resources {
	var own result.Resources
	switch s.Kind {
	case mesh.RouterProxy, mesh.WaypointProxy: // they have only what their scope has
	case mesh.SidecarProxy:
		own.CDS = b.clusters.Inbound(s, p)
		own.EDS = without(b.clusters.LoadAssignments(s, p, own.CDS), sh.EDS)
		own.LDS = b.listeners.Inbound(s, p)
		own.ECDS = without(b.filters.ExtensionConfigs(p, own.LDS), sh.ECDS)
		for _, t := range result.Types {
			sortByName(*own.Of(t))
		}
	default:
		panic(s.Kind)
	}
	return own
}

// without is own less the names that the scope has already.
func without(own, shared []*result.Resource) []*result.Resource {
	return slices.DeleteFunc(own, func(r *result.Resource) bool {
		return slices.ContainsFunc(shared, func(have *result.Resource) bool { return have.Name == r.Name })
	})
}

func describe(s *scope.Scope) (result.Ref, string) {
	switch {
	case s.Kind == mesh.RouterProxy:
		return result.Ref{}, "gateways of " + s.Namespace
	case s.Kind == mesh.WaypointProxy:
		return result.Ref{}, "waypoint " + cmp.Or(s.Key.Gateways, "without a Gateway address in "+s.Namespace)
	case s.Sidecar != nil:
		return s.Sidecar.Ref(), "Sidecar " + s.Sidecar.Namespace + "/" + s.Sidecar.Name
	case s.Kind == mesh.SidecarProxy:
		return result.Ref{}, "default scope"
	}
	panic(s.Kind)
}

func sortByName(list []*result.Resource) {
	slices.SortStableFunc(list, func(x, y *result.Resource) int { return cmp.Compare(x.Name, y.Name) })
}
