package audit

import (
	"cmp"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/hostcost"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds"
	"github.com/mesh-audit/mesh-audit/internal/resource/edits"
	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
)

// ledger adds up what the bytes of all connections are for. Each byte is
// counted once: to the one service that a resource, or its part, is sent for,
// else to the remainder.
type ledger struct {
	details   bool // also what only a comparison needs
	services  map[mesh.HostNamespace]*result.Service
	remainder map[string]*result.Remainder
	owners    map[mesh.HostNamespace]result.Ref // see ownerOf
	// subscribers counts the proxies in Service.Proxies that also receive all workloads, so that addShared does not count them again.
	subscribers map[*result.Service]int
	growths     map[resizing]map[string]int64 // see growthOf
}

func newLedger(details bool) *ledger {
	return &ledger{
		details: details, subscribers: map[*result.Service]int{}, growths: map[resizing]map[string]int64{},
		services: map[mesh.HostNamespace]*result.Service{}, remainder: map[string]*result.Remainder{},
		owners: map[mesh.HostNamespace]result.Ref{},
	}
}

// account is what bytes are counted to: a service's host name, or where that
// is empty a name of the remainder.
type account struct{ host, rest string }

// entry is what the proxies of a scope have of the remainder under one name.
type entry struct {
	total   int64 // bytes over all proxies
	proxies int
	shared  bool // all proxies of the scope have it
}

type entries map[string]*entry

func (e entries) add(rest string, bytes int64) *entry {
	if e[rest] == nil {
		e[rest] = &entry{}
	}
	e[rest].total += bytes
	return e[rest]
}

// add counts a view's proxies: what those of a scope share, and what each group
// has beside it, is without, or has in other sizes. It sets the number of services in scopes, which is parallel to p.Scopes.
func (l *ledger) add(view *mesh.View, p *xds.Projection, rates []memoryRates, scopes []result.Scope) {
	services := make([]*result.Service, len(p.Services)) // nil: no scope has it yet
	counted := make([]int, len(services))                // the last scope of which the proxies were counted, from 1
	for i, s := range p.Scopes {
		proxies, kind := 0, ""
		for _, g := range s.Groups {
			proxies += g.Proxies
			kind = g.Kind
		}
		rest, subscribes := entries{}, s.Groups[0].Members[0].DiscoversWorkloads()
		for _, fan := range s.Fans {
			rate := rates[i][fan.Type]
			for j, id := range fan.Services {
				if services[id] == nil {
					services[id] = l.service(view, p.Services[id])
				}
				services[id].Total += fan.Bytes[j] * int64(proxies)
				services[id].MemoryBytes += fan.Bytes[j] * rate
				if counted[id] != i+1 {
					counted[id] = i + 1
					services[id].Proxies += proxies
					if services[id].Namespace != "" {
						scopes[i].Services++
					}
					if subscribes {
						l.subscribers[services[id]] += proxies
					}
				}
			}
			if fan.Rest != 0 {
				e := rest.add(restOf(fan.Type, kind), fan.Rest*int64(proxies))
				e.shared, e.proxies = true, proxies
			}
		}
		for _, g := range s.Groups {
			rest.addOwn(g)
			l.adjust(view, rest, s, g)
		}
		for name, e := range rest {
			l.addRest(name, e)
		}
	}
}

// divide tells what the bytes of a shared resource are for.
func divide(xdsType, kind string, r *result.Resource) map[account]int64 {
	out := map[account]int64{}
	if rest := r.Divide(func(host string, bytes int64) { out[account{host: host}] += bytes }); rest != 0 {
		out[account{rest: restOf(xdsType, kind)}] = rest
	}
	return out
}

// restOf names the bytes of a type that no single service is the reason for.
func restOf(xdsType, kind string) string {
	switch xdsType {
	case "lds":
		switch kind {
		case result.Sidecar:
			return result.RestListeners
		case result.Router:
			return result.RestGateway
		}
		return kind + " listeners"
	case "rds":
		return result.RestRoutes
	case "nds":
		return result.RestNames
	case "ecds":
		return result.RestExtensions
	}
	return result.RestClusters
}

// addOwn counts what a group has beside its scope.
func (e entries) addOwn(g *xds.GroupResult) {
	own := map[string]int64{}
	for _, t := range result.Types {
		name := result.RestInbound
		if t == "ecds" {
			name = result.RestExtensions
		}
		for _, r := range *g.Resources.Of(t) {
			own[name] += r.Bytes
		}
	}
	for name, bytes := range own {
		if known := e.add(name, bytes*int64(g.Proxies)); !known.shared {
			known.proxies += g.Proxies
		}
	}
}

// adjust counts what a group is without and what weighs otherwise for it.
func (l *ledger) adjust(view *mesh.View, rest entries, s *xds.ScopeResult, g *xds.GroupResult) {
	n := int64(g.Proxies)
	count := func(to account, bytes int64) {
		if to.host == "" {
			rest.add(to.rest, bytes)
		} else {
			l.service(view, mesh.HostNamespace{Host: to.host, Namespace: s.NamespaceOf(to.host)}).Total += bytes
		}
	}
	for _, t := range result.Types {
		list := *s.Resources.Of(t)
		for _, name := range *g.Without.Of(t) {
			for to, bytes := range divide(t, g.Kind, xdslist.Find(list, name)) {
				count(to, -bytes*n)
			}
		}
		for host, bytes := range l.growthOf(list, *g.Resized.Of(t)) {
			to := account{host: host}
			if host == "" {
				to.rest = restOf(t, g.Kind)
			}
			count(to, bytes*n)
		}
	}
}

// resizing identifies a scope's resources with the sizes that they have for some of its groups.
type resizing struct {
	list  xdslist.Key[*result.Resource]
	sizes xdslist.Key[result.Resized]
}

// growthOf adds up the changes in size by service. Both lists are sorted by name. The result is read-only.
func (l *ledger) growthOf(list []*result.Resource, sizes []result.Resized) map[string]int64 {
	key := resizing{xdslist.KeyOf(list), xdslist.KeyOf(sizes)}
	if len(sizes) == 0 {
		return nil
	}
	if known := l.growths[key]; known != nil && !edits.NoShortcuts {
		return known
	}
	growth := map[string]int64{}
	for _, resized := range sizes {
		for list[0].Name != resized.Name {
			list = list[1:]
		}
		growth[list[0].Service] += resized.Bytes - list[0].Bytes
	}
	l.growths[key] = growth
	return growth
}

// ownerOf returns the resource that is charged for a service in all views: its definition in the first view that asks.
func (l *ledger) ownerOf(view *mesh.View, name mesh.HostNamespace) result.Ref {
	owner, isKnown := l.owners[name]
	if isKnown {
		return owner
	}
	svc := view.Service(name.Host, name.Namespace)
	if svc != nil {
		owner = svc.Ref
	}
	l.owners[name] = owner
	return owner
}

// service is the entry of a service; without namespace: of a host that is none.
func (l *ledger) service(view *mesh.View, name mesh.HostNamespace) *result.Service {
	f := l.services[name]
	if f == nil {
		f = &result.Service{Host: name.Host, Namespace: name.Namespace, Ref: l.ownerOf(view, name)}
		if svc := view.Service(name.Host, name.Namespace); svc != nil {
			f.Headless = svc.Headless()
			f.Istiod = view.LeadsToIstiod(svc)
			rows := view.Endpoints.Of(name.Host, name.Namespace)
			f.Addresses, f.MTLS = distinctAddresses(rows), mtlsOf(view, rows)
			if l.details {
				f.HTTP = hostcost.OnlyHTTP(svc)
				f.Accounts = accountsOf(rows)
			}
		}
		l.services[name] = f
	}
	return f
}

func (l *ledger) addRest(name string, e *entry) {
	if l.remainder[name] == nil {
		l.remainder[name] = &result.Remainder{Name: name}
	}
	l.remainder[name].Proxies += e.proxies
	l.remainder[name].Total += e.total
}

func distinctAddresses(rows []mesh.Endpoint) int {
	seen := make(map[[2]string]bool, len(rows))
	for i := range rows {
		seen[[2]string{rows[i].Cluster, rows[i].Address}] = true
	}
	return len(seen)
}

// lists are the services and the remainder, heaviest first.
func (l *ledger) lists() ([]result.Service, []result.Remainder) {
	var services []result.Service
	for _, f := range l.services {
		f.Bytes = mean(f.Total, f.Proxies)
		f.MemoryBytes /= 1000 // see memoryRates
		services = append(services, *f)
	}
	slices.SortFunc(services, func(x, y result.Service) int {
		return cmp.Or(cmp.Compare(y.Total, x.Total), cmp.Compare(x.Host, y.Host), cmp.Compare(x.Namespace, y.Namespace))
	})
	var rest []result.Remainder
	for _, r := range l.remainder {
		r.Bytes = mean(r.Total, r.Proxies)
		rest = append(rest, *r)
	}
	slices.SortFunc(rest, func(x, y result.Remainder) int {
		return cmp.Or(cmp.Compare(y.Total, x.Total), cmp.Compare(x.Name, y.Name))
	})
	return services, rest
}

func mean(total int64, n int) int64 {
	if n == 0 {
		return 0
	}
	return total / int64(n)
}
