package dependency

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"

	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/internal/analyze/ignore"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic/timeline"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/follow"
)

// SidecarCheck finds the hosts in use that a client would receive if no Sidecar applied to it.
// lint and suggest --check share it. It is not safe for concurrent use.
type SidecarCheck struct {
	index    *Index
	network  *dataplane.Network // see needsImport; nil until it is needed
	unscoped map[*mesh.View]*scope.Scoper
	used     map[Client][]*Record // observed hosts first
	absent   map[string][]Client  // the observed clients that are not in the input, by namespace
	answered map[Client]bool      // the metrics show responses to the client's passthrough traffic without a host
}

// NewSidecarCheck prepares the check for the clients of some observations, and for all hosts that workloads name or proxies need.
func (x *Index) NewSidecarCheck(observations []Observation) *SidecarCheck {
	c := &SidecarCheck{
		index: x, unscoped: map[*mesh.View]*scope.Scoper{},
		used: map[Client][]*Record{}, absent: map[string][]Client{}, answered: map[Client]bool{},
	}
	for _, o := range observations {
		if o.Answered && !o.Logged && o.Host == ignore.Unknown {
			for _, client := range o.Clients {
				c.answered[client] = true
			}
		}
		for i := range o.Records {
			r := &o.Records[i]
			if r.Weak || r.Client.Name == "" {
				continue
			}
			if o.Clients == nil && c.used[r.Client] == nil {
				c.absent[r.Client.Namespace] = append(c.absent[r.Client.Namespace], r.Client)
			}
			c.used[r.Client] = append(c.used[r.Client], r)
		}
	}
	for _, r := range appendPointers(x.namedPointers(), x.providers()) {
		c.used[r.Client] = append(c.used[r.Client], r)
	}
	return c
}

// HasHosts reports whether a client is known to use any host.
func (c *SidecarCheck) HasHosts(client Client) bool { return len(c.used[client]) > 0 }

// Unscoped returns the scope that a proxy would have without any Sidecar.
func (c *SidecarCheck) Unscoped(proxy *mesh.Proxy) *scope.Scope {
	if c.unscoped[proxy.View] == nil {
		m := c.index.mesh
		home := proxy.View.Home.RemoteName()
		config := *m.Snapshot.In(home)
		config.Sidecars = nil
		view := m.WithSidecars(m.Snapshot.WithCluster(home, &config)).Views[slices.Index(m.Views, proxy.View)]
		c.unscoped[proxy.View] = scope.NewScoper(view, scope.NewRecorder())
	}
	return c.unscoped[proxy.View].For(proxy)
}

// Omitted returns each host that a client uses, but that the scope of its proxy omits, with its most serious use. They are sorted by host.
func (c *SidecarCheck) Omitted(client Client, proxy *mesh.Proxy, s *scope.Scope) (list []Omission) {
	byHost := map[string][]Record{}
	for _, r := range c.used[client] {
		if c.Omits(s, proxy, *r) {
			byHost[r.Host] = append(byHost[r.Host], *r)
		}
	}
	for _, host := range slices.Sorted(maps.Keys(byHost)) {
		records := withoutEchoes(byHost[host])
		var uses []Omission
		for _, r := range records {
			uses = append(uses, c.weigh(r, records, proxy, s))
		}
		worst := slices.MinFunc(uses, func(a, b Omission) int { return cmp.Compare(a.Excuse, b.Excuse) })
		worst.alike = slices.DeleteFunc(uses, func(o Omission) bool { return o.Excuse != worst.Excuse })
		list = append(list, worst)
	}
	return list
}

// AbsentOmission is a host that a Sidecar omits for an observed client that is not in the input.
type AbsentOmission struct {
	Omission
	Proxy   *mesh.Proxy // the stand-in that lacks the host
	Sidecar *snapshot.Config[*networking.Sidecar]
	// Alternative is another Sidecar that imports the host, and that might apply instead. If it is nil, the omission is certain.
	Alternative *snapshot.Config[*networking.Sidecar]
}

// OmittedFromAbsent is like Omitted, for the stand-ins of the observed clients of a namespace that are not in the input.
func (c *SidecarCheck) OmittedFromAbsent(namespace string, scopeOf func(*mesh.Proxy) *scope.Scope) (list []AbsentOmission) {
	for _, client := range slices.SortedFunc(slices.Values(c.absent[namespace]), Client.compare) {
		standIns := c.index.StandIns(client)
		reported := map[string]bool{}
		for _, proxy := range slices.Backward(standIns) { // the most similar one first
			s := scopeOf(proxy)
			for _, r := range c.Omitted(client, proxy, s) {
				o := AbsentOmission{r, proxy, s.Sidecar, c.alternativeFor(proxy, s, r.Record)}
				// Its own series shows that its proxy had the host. Then either another Sidecar applied, or the client is retired.
				hadHost := !r.Passthrough && !r.FromServer()
				isSimilar := len(standIns) > 1 && proxy == standIns[1]
				hadOtherSidecar := !isSimilar && (len(standIns) > 1 || o.Alternative != nil && !r.Undated)
				isExplained := hadHost && (hadOtherSidecar || r.Idle >= timeline.Day)
				if !reported[r.Host] && !isExplained {
					list = append(list, o)
				}
				reported[r.Host] = true
			}
		}
	}
	return list
}

// alternativeFor returns another Sidecar of a stand-in's namespace that imports a host, or nil. The client's real labels are unknown.
func (c *SidecarCheck) alternativeFor(proxy *mesh.Proxy, applied *scope.Scope, r Record) *snapshot.Config[*networking.Sidecar] {
	if _, known := c.index.PodLabels(r.Client); known {
		return nil
	}
	namespace := c.index.Hosts(proxy.View).NamespaceOf(r.Host)
	if svc := c.Unscoped(proxy).Service(r.Host); svc != nil {
		namespace = svc.Namespace
	}
	for _, s := range proxy.View.Sidecars {
		isAlternative := s.Namespace == proxy.Namespace && s.Key() != applied.Sidecar.Key()
		if isAlternative && scope.Imports(proxy.View, s.Spec, s.Namespace, namespace, r.Host) {
			return s
		}
	}
	return nil
}

// Omits reports whether the Sidecar of a scope hides the host or port of a record.
func (c *SidecarCheck) Omits(s *scope.Scope, proxy *mesh.Proxy, r Record) bool {
	if s.Sidecar == nil || !c.hides(s, proxy, r) {
		return false
	}
	if r.Kind == Proxy { // Envoy's own connections need the cluster, whatever iptables captures
		svc := s.Service(r.Host)
		return (svc == nil || r.Port != 0 && svc.Port(r.Port) == nil) && c.needsImport(proxy, r.Callout)
	}
	if r.Kind != Observed {
		svc := r.ProxiedService(proxy)
		return svc != nil && IsCaptured(proxy, svc, r.Port)
	}
	if !r.FromServer() {
		return true
	}
	// A server's report shows neither which of its Services the client used, nor that the request passed the client's proxy.
	isImported := func(host string) bool { return s.Service(host) != nil }
	svc := dataplane.PreferredService(proxy.View.ServicesByHost(r.Host), r.Port)
	return !slices.ContainsFunc(r.SharingPort(), isImported) && (svc == nil || IsCaptured(proxy, svc, r.Port))
}

// IsCaptured reports whether the iptables rules send connections to a service to the sidecar. Port 0 means any port.
func IsCaptured(proxy *mesh.Proxy, svc *mesh.Service, port int) bool {
	return len(svc.Ports) == 0 || slices.ContainsFunc(svc.Ports, func(p mesh.Port) bool {
		number := cmp.Or(port, p.Number)
		return !follow.PassesBy(proxy, netip.AddrPortFrom(follow.Resolve(proxy, svc, number), uint16(number)))
	})
}

func (c *SidecarCheck) hides(s *scope.Scope, proxy *mesh.Proxy, r Record) bool {
	imported := s.Service(r.Host)
	if imported != nil && !imported.Pulled && imported.Resolution != mesh.Alias && len(imported.Ports) == len(imported.Service.Ports) {
		return false
	}
	all := c.Unscoped(proxy)
	visible := all.Service(r.Host)
	switch {
	case visible == nil && hasRoutes(all, r.Host):
		return !hasRoutes(s, r.Host)
	case visible == nil:
		return c.hidesUndefined(s, proxy, r)
	case visible.Resolution == mesh.Alias:
		return hasAlias(all, r.Host) && !hasAlias(s, r.Host)
	case visible.Pulled:
		return false
	case r.Passthrough && r.Port != 0 && visible.Port(r.Port) == nil: // such as the scrape of a pod, which no import affects
		return false
	case imported == nil:
		return r.Kind == Observed || !hasRoutes(s, r.Host)
	case imported.Pulled: // a route destination has a cluster without being imported, but cannot be requested by name
		return r.Passthrough
	case imported.Service != visible.Service:
		return false
	case r.Port != 0:
		return visible.Port(r.Port) != nil && imported.Port(r.Port) == nil
	}
	return r.Passthrough
}

// hidesUndefined handles a Service from another repository, whose name shows its namespace.
func (c *SidecarCheck) hidesUndefined(s *scope.Scope, proxy *mesh.Proxy, r Record) bool {
	hosts := c.index.Hosts(proxy.View)
	namespace := hosts.NamespaceOf(r.Host)
	if s.View.Whole || s.View.ServicesByHost(r.Host) != nil || namespace == "" || !isQualifiedName(r.Host) {
		return false
	}
	routed := !r.Passthrough &&
		importsRoute(s, func(vs *mesh.VirtualService) bool { return slices.Contains(DestinationsOf(vs.Spec), r.Host) })
	return !routed && !scope.Imports(s.View, s.Sidecar.Spec, proxy.Namespace, namespace, r.Host)
}

func hasAlias(s *scope.Scope, host string) bool {
	return slices.ContainsFunc(s.Services, func(svc *scope.Service) bool {
		return !svc.Pulled && slices.ContainsFunc(svc.Aliases, func(a mesh.AliasName) bool { return a.Host == host })
	})
}

func hasRoutes(s *scope.Scope, host string) bool {
	return importsRoute(s, func(vs *mesh.VirtualService) bool { return slices.Contains(vs.Spec.GetHosts(), host) })
}

func importsRoute(s *scope.Scope, matches func(*mesh.VirtualService) bool) bool {
	return slices.ContainsFunc(s.Egress, func(l *scope.EgressListener) bool { return slices.ContainsFunc(l.VirtualServices, matches) })
}
