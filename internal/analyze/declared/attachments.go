package declared

import (
	"slices"
	"strings"
	"sync"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/model/routespec"
	"github.com/mesh-audit/mesh-audit/internal/resource/hostname"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// Attachments finds the Gateways that serve a route of either API.
type Attachments struct {
	mesh    *mesh.Mesh
	servers func() map[string][]server
}

// NewAttachments reads the gateways of a mesh on first use.
func NewAttachments(n *dataplane.Network) *Attachments {
	return &Attachments{mesh: n.Mesh, servers: sync.OnceValue(func() map[string][]server { return listServers(n) })}
}

// Gateways returns the Gateways whose proxies use a route for a host, which can be a wildcard.
func (a *Attachments) Gateways(route snapshot.Key, host string) sets.Set[snapshot.Key] {
	gateways := sets.New[snapshot.Key]()
	for _, r := range a.matchesOf(route) {
		isRequested := func(served string) bool {
			return hostname.Within(served, r.host) && hostname.Overlap(served, strings.ToLower(host))
		}
		for _, s := range a.servers()[r.gateway] {
			if slices.ContainsFunc(s.Common(r.VirtualService), isRequested) && s.uses(r) {
				gateways.Insert(inventory.KeyOf(s.Gateway.Ref()))
			}
		}
	}
	return gateways
}

// ServesPublicHosts reports whether each host of a route has a Gateway, except for the hosts of services in the mesh.
func (a *Attachments) ServesPublicHosts(route snapshot.Key) bool {
	hosts := sets.New[string]()
	if object := snapshot.Find(a.mesh.Snapshot.Routing, route); object != nil {
		hosts.Insert(hostsOf(object)...) // the converted route can lack the hostnames that no listener accepts
	}
	for _, r := range a.matchesOf(route) {
		hosts.Insert(publicHosts(r)...)
	}
	return !slices.ContainsFunc(hosts.UnsortedList(), func(host string) bool { return a.Gateways(route, host).Len() == 0 })
}

// Serves reports whether a Gateway uses a route, and no public host of that route lacks a Gateway.
func (a *Attachments) Serves(gateway, route snapshot.Key) bool {
	return a.Gateways(route, "*").Has(gateway) && a.ServesPublicHosts(route)
}

func (a *Attachments) matchesOf(key snapshot.Key) (matches []*route) {
	own := map[snapshot.Key]bool{key: true}
	virtualServices(a.mesh, func(view *mesh.View, vs *mesh.VirtualService) {
		if !routespec.ComesFrom(vs, own) {
			return
		}
		for _, host := range vs.Spec.GetHosts() {
			matches = append(matches, routesOf(view, vs, strings.ToLower(host))...)
		}
	})
	return matches
}
