// Package naming resolves the names in traffic data and configuration to the workloads and hosts of a mesh.
// diff and the dependency index share it, so that they agree on what a traffic record means.
package naming

import (
	"slices"
	"sync"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
)

// Resolver resolves names in one mesh. It builds each index on first use, and is safe for concurrent use.
// Callers must not modify its results.
type Resolver struct {
	mesh         *mesh.Mesh
	hosts        map[*mesh.View]func() *Hosts
	views        func() map[string][]*mesh.View // that have proxies in a namespace
	clients      func() *clients
	destinations sync.Map // *Destination by query
}

// New returns the resolver of a mesh.
func New(m *mesh.Mesh) *Resolver {
	x := &Resolver{mesh: m, hosts: map[*mesh.View]func() *Hosts{}}
	for _, view := range m.Views {
		x.hosts[view] = sync.OnceValue(func() *Hosts { return NewHosts(view) })
	}
	x.views = sync.OnceValue(x.findViews)
	x.clients = sync.OnceValue(func() *clients { return findClients(m) })
	return x
}

// Hosts returns the hosts of one of the mesh's Views.
func (x *Resolver) Hosts(view *mesh.View) *Hosts { return x.hosts[view]() }

func (x *Resolver) findViews() map[string][]*mesh.View {
	views := map[string][]*mesh.View{}
	for _, view := range x.mesh.Views {
		for i, proxy := range view.Proxies {
			if i == 0 || proxy.Namespace != view.Proxies[i-1].Namespace {
				views[proxy.Namespace] = append(views[proxy.Namespace], view)
			}
		}
	}
	return views
}

// ViewsFor returns the control planes in whose registries the clients of a namespace look up hosts.
func (x *Resolver) ViewsFor(namespace string) []*mesh.View {
	if len(x.mesh.Views) > 1 && x.views()[namespace] != nil {
		return x.views()[namespace]
	}
	return x.mesh.Views
}

// Resolve returns the hosts that a client in a namespace can mean by a name, sorted.
func (x *Resolver) Resolve(name, namespace string) (hosts []string) {
	for _, view := range x.ViewsFor(namespace) {
		hosts = append(hosts, x.Hosts(view).Resolve(name, namespace)...)
	}
	slices.Sort(hosts)
	return slices.Compact(hosts)
}
