package suggest

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// omitsRecord reports, with onlyClients, a record that does not show that a proxy uses its host.
func (b *baseline) omitsRecord(r *dependency.Record) bool {
	if !b.onlyClients {
		return false
	}
	isNoRequest := r.Kind == dependency.ServiceEntry || b.namesOwnService(r) || b.isBroadPermission(r)
	return isNoRequest || b.scrapesWithoutSidecar(r)
}

// isBroadPermission reports a policy that does not name both a client and its server, such as one for the whole mesh.
func (b *baseline) isBroadPermission(r *dependency.Record) bool {
	if r.Kind != dependency.Policy {
		return false
	}
	if r.Weak {
		return true
	}
	if namespace := r.Service().Namespace; namespace != "" && namespace != r.Source.Namespace { // only a policy in the root namespace
		return true
	}
	policy := snapshot.Find(b.snap.AuthorizationPolicies, inventory.KeyOf(r.Source))
	return policy != nil && len(policy.Spec.GetSelector().GetMatchLabels()) == 0 && len(scope.TargetRefs(policy.Spec)) == 0
}

// findBypassingScrapers finds the scrapers that might avoid their sidecars. Istio's guide for Prometheus with mutual TLS sets that up.
func (b *baseline) findBypassingScrapers() map[dependency.Client]*mesh.Proxy {
	scrapers := map[dependency.Client]*mesh.Proxy{}
	for _, view := range b.views {
		for _, proxy := range view.Proxies {
			outbound, _ := dataplane.CaptureSettings(proxy)
			if id := dependency.ClientOf(proxy.Pod); outbound != "" && b.dependencies.Forwarder(id) == dependency.Scraper {
				scrapers[id] = proxy
			}
		}
	}
	return scrapers
}

// scrapesWithoutSidecar reports a scraper's target whose connections the sidecar does not capture.
func (b *baseline) scrapesWithoutSidecar(r *dependency.Record) bool {
	proxy := b.bypassingScrapers[r.Client]
	involvesSidecar := r.Kind == dependency.Proxy || r.Kind == dependency.Observed && !r.FromServer()
	if proxy == nil || involvesSidecar {
		return false
	}
	svc := dataplane.PreferredService(proxy.View.ServicesByHost(r.Host), r.Port)
	return svc != nil && !dependency.IsCaptured(proxy, svc, r.Port)
}

// namesOwnService reports a workload that has its own name or address in its configuration, as most do for logs or links.
func (b *baseline) namesOwnService(r *dependency.Record) bool {
	isNamed := r.Kind == dependency.Env || r.Kind == dependency.Args || r.Kind == dependency.ConfigMap
	if !isNamed || !r.Weak || r.Peer {
		return false
	}
	labels, _ := b.dependencies.PodLabels(r.Client)
	return slices.ContainsFunc(b.views, func(view *mesh.View) bool {
		own := view.Service(r.Host, r.Client.Namespace)
		return own != nil && snapshot.Selects(own.Selector, labels)
	})
}

// routeDestinations returns the hosts that a VirtualService needs. With onlyClients, a mesh route is no client of its own host.
func (b *baseline) routeDestinations(vs *mesh.VirtualService) []string {
	hosts := dependency.DestinationsOf(vs.Spec)
	hasGateway := slices.ContainsFunc(vs.Spec.GetGateways(), func(name string) bool { return name != "mesh" })
	if !b.onlyClients || hasGateway || len(vs.Spec.GetHosts()) != 1 {
		return hosts
	}
	return slices.DeleteFunc(hosts, func(host string) bool { return host == vs.Spec.GetHosts()[0] })
}

// hostsOfGateway returns the hosts that a gateway or a waypoint needs. With onlyClients, a waypoint is no client of its services.
func (b *baseline) hostsOfGateway(c *client) (hosts []string) {
	if b.onlyClients { // see exposedHosts for the hosts that no VirtualService names
		for _, id := range c.ids {
			for _, r := range b.dependencies.OfApplication(id) {
				if r.Kind == dependency.Route { // includes the Service of an InferencePool
					hosts = append(hosts, r.Host)
				}
			}
		}
		return slices.Concat(hosts, sortedKeys(c.declared), sortedKeys(c.observed), sortedKeys(c.related))
	}
	return b.hostsInConfigOf(c)
}

// hostsInConfigOf builds the configuration of a gateway, which is expensive, and returns the hosts that it needs.
func (b *baseline) hostsInConfigOf(c *client) (hosts []string) {
	for _, config := range b.base.configs(c.samples) {
		hosts = append(hosts, sortedKeys(gatewayNeeds(c, config.outbound))...)
	}
	return hosts
}

// exposedHosts returns the hosts that other networks can call through east-west gateways, and the names of those gateways.
func (ev *evidence) exposedHosts() (hosts, gateways []string) {
	for _, c := range ev.gateways {
		if slices.ContainsFunc(c.samples, ev.hasAutoPassthrough) {
			hosts = append(hosts, ev.hostsInConfigOf(c)...)
			gateways = append(gateways, c.id())
		}
	}
	return hosts, gateways
}

func (b *baseline) hasAutoPassthrough(proxy *mesh.Proxy) bool {
	if proxy.Kind != mesh.RouterProxy {
		return false
	}
	merged := b.base.revisions[proxy.View.Revision].scoper.MergedGateway(proxy)
	return merged != nil && merged.AutoPassthrough
}
