package change

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"
	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/hostname"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/reach"
)

// weighAssumptions gives no verdict if a request worked before the change, and its new outcome rests on an assumption.
// An assumption proves neither a failure nor a success.
func (c *classifier) weighAssumptions(v *verdict) {
	if v.category == broken && c.isNewService(v) {
		v.category = ignored
	}
	if v.category == uncertain || v.Before.Shares[dataplane.Delivered] == 0 {
		return
	}
	condition := c.unknownNewBackend(v)
	if v.category == broken {
		condition = cmp.Or(v.uncertainScrape(), c.restsOnPlaceholder(v), c.routeInChart(v), c.movesBetweenGateways(v), c.dependsOnReading(v))
	}
	if condition.Text != "" {
		v.setDoubtful(describeOutcome(&v.After), ", ", condition)
	}
}

// uncertainScrape covers a target that a monitor's relabelings might drop or change, and a scrape class that the input lacks.
func (v *verdict) uncertainScrape() dataplane.Doubt {
	switch {
	case v.Destination.Filtered:
		return dataplane.Doubt{
			Text:     "unless the monitor's relabelings drop or change this target",
			NextStep: "Allow the scrape, or check that Prometheus does not list this target",
		}
	case v.Destination.UnknownClass:
		return dataplane.Doubt{
			Text:     "unless the monitor's scrape class has the mesh's certificate",
			NextStep: "Add the Prometheus resource that defines the class " + effect.ToInput,
		}
	}
	return dataplane.Doubt{}
}

// setDoubtful reports an outcome that holds only under a condition.
func (v *verdict) setDoubtful(outcome result.Outcome, conjunction string, condition dataplane.Doubt) {
	outcome.Judged = false
	outcome.Text += conjunction + condition.Text
	outcome.Message.NextStep = condition.NextStep
	v.category = uncertain
	v.after = &outcome
}

// isNewService reports a request that was not known to work, to a Service that the change adds.
// Another cluster might have had that Service.
func (c *classifier) isNewService(v *verdict) bool {
	has := func(side int) bool {
		return c.Networks[side].Service(v.Destination.Namespace, v.Destination.Service) != nil
	}
	return v.Before.Worst.Outcome.Reason == dataplane.ServiceNotInInput && has(reach.Head) && !has(reach.Base)
}

// unknownNewBackend finds a placeholder, or a port or subset of one, that only the change refers to.
func (c *classifier) unknownNewBackend(v *verdict) dataplane.Doubt {
	ifService := func(svc snapshot.Key, condition string) dataplane.Doubt {
		return dataplane.Doubt{Text: fmt.Sprintf("if Service %s/%s %s", svc.Namespace, svc.Name, condition), NextStep: dataplane.SupplyBackend}
	}
	for _, backend := range v.After.Backends {
		svc, isAssumed := inventory.AssumedBackend(c.Networks[reach.Head].Mesh.Snapshot, backend.Host)
		if !isAssumed || c.Networks[reach.Head].Service(svc.Namespace, svc.Name) == nil {
			continue
		}
		switch old := c.Networks[reach.Base].Service(svc.Namespace, svc.Name); {
		case old == nil, c.movesToAssumedServer(v, old, backend.Host):
			return ifService(svc, "and its pods exist")
		case old.Placeholder() && old.Port(backend.Port) == nil:
			return ifService(svc, fmt.Sprintf("has port %d", backend.Port))
		case assumesSubset(c.Networks[reach.Head], svc, backend.Subset) && !assumesSubset(c.Networks[reach.Base], svc, backend.Subset):
			return ifService(svc, "has subset "+backend.Subset)
		}
	}
	return dataplane.Doubt{}
}

// movesToAssumedServer reports whether a request for another host is newly routed to a server that nothing shows to exist.
// If the client is assumed too, the manifest of the Service is enough.
func (c *classifier) movesToAssumedServer(v *verdict, svc *dataplane.Service, host string) bool {
	isNew := dependency.ServiceHost(v.Destination.Name()) != host && !slices.ContainsFunc(v.Before.Paths, passesService(host))
	return isNew && isAssumedServer(c.Networks[reach.Base], host) && (svc.Placeholder() || !v.Client.IsAssumed())
}

func assumesSubset(network *dataplane.Network, svc snapshot.Key, name string) bool {
	return slices.ContainsFunc(network.Mesh.Snapshot.DestinationRules, func(rule snapshot.Config[*networking.DestinationRule]) bool {
		return rule.Placeholder() && rule.Namespace == svc.Namespace && rule.Spec.GetHost() == svc.Name &&
			slices.ContainsFunc(rule.Spec.GetSubsets(), func(s *networking.Subset) bool { return s.GetName() == name })
	})
}

// restsOnPlaceholder covers a new failure if either outcome rests on made-up ports, labels or identities.
func (c *classifier) restsOnPlaceholder(v *verdict) dataplane.Doubt {
	base, client := c.Networks[reach.Base], v.Client.Pods[reach.Head]
	for _, d := range []dataplane.Doubt{c.Networks[reach.Head].Doubt(v.After.Worst), base.Destination(v.Before.Worst).PortsDoubt()} {
		if d.Placeholder && !v.losesGatewayRoute() && (!d.Identity || client != nil && !base.NamesIdentity(client)) {
			d.Text = "but " + d.Text
			return d
		}
	}
	return dataplane.Doubt{}
}

// losesGatewayRoute reports whether a request ends at its gateway, which no longer has a route for it.
func (v *verdict) losesGatewayRoute() bool {
	return v.Client.Kind == reach.GatewayClient && v.After.Worst.Backend().Host == "" &&
		v.After.Worst.Outcome.Reason != dataplane.DeniedByPolicy
}

// routeInChart covers a route that moves into the values of a release whose chart is not available.
func (c *classifier) routeInChart(v *verdict) dataplane.Doubt {
	serves := func(side int) bool {
		return slices.ContainsFunc(c.Networks[side].Inventory().ChartRoutes(), func(h string) bool { return hostname.Overlap(h, v.Request.Host) })
	}
	if !v.losesGatewayRoute() || !serves(reach.Head) || serves(reach.Base) {
		return dataplane.Doubt{}
	}
	return dataplane.Doubt{
		Text:     "unless the Helm release whose values now name this host creates the route",
		NextStep: "Download its chart with --allow-network",
	}
}

// routesOf returns the VirtualServices that cover a host.
func routesOf(view *mesh.View, host string) []*mesh.VirtualService {
	return slices.DeleteFunc(slices.Clone(view.VirtualServices), func(vs *mesh.VirtualService) bool {
		return !slices.ContainsFunc(vs.Spec.GetHosts(), func(pattern string) bool { return hostname.Within(host, pattern) })
	})
}

// gatewaysOf returns the Gateways that have a route for a host, and whether each is a placeholder.
func gatewaysOf(m *mesh.Mesh, host string) map[string]bool {
	found := map[string]bool{}
	for _, view := range m.Views {
		for _, vs := range routesOf(view, host) {
			for _, gateway := range view.Gateways {
				if name := gateway.Namespace + "/" + gateway.Name; slices.Contains(vs.Spec.GetGateways(), name) {
					found[name] = isAssumedGateway(m, gateway.Ref())
				}
			}
		}
	}
	return found
}

// hasOnlyAssumedGateways reports whether a host has routes at Gateways, and all of those Gateways are placeholders.
// Requests that succeed there cannot make up for lost ones.
func hasOnlyAssumedGateways(m *mesh.Mesh, host string) bool {
	isAssumed := slices.Collect(maps.Values(gatewaysOf(m, host)))
	return len(isAssumed) > 0 && !slices.Contains(isAssumed, false)
}

// checkDroppedPath gives no verdict if a gateway stops routing one of a Service's paths, so that the host's default backend
// receives it. Nothing shows that this backend serves the path. Removing the Service too, or editing the route's destination,
// is a deliberate move.
func (c *classifier) checkDroppedPath(v *verdict) {
	if v.category != rerouted || v.Client.Kind != reach.GatewayClient || len(v.Before.Backends) != 1 || len(v.After.Backends) != 1 {
		return
	}
	old, current, svc := v.Before.Backends[0].Host, v.After.Backends[0].Host, v.Before.Worst.BackendService()
	root := v.Client.Request(v.Request, reach.Base)
	root.Path = "/"
	before, ok := trace(c.Networks[reach.Base], root)
	if !ok || svc == nil || old == current || len(before.Backends) != 1 || before.Backends[0].Host != current ||
		c.Networks[reach.Head].Service(svc.Namespace, svc.ObjectName) == nil {
		return
	}
	if paths := c.lostMatches(v.Request.Host, old, current); len(paths) > 0 { // an acceptance covers only the named paths
		gap := effect.DroppedPaths(svc.Ref, v.Request.Host, paths, current)
		if v.Request.Host == v.Destination.Request.Host && v.Destination.Pattern != "" { // acceptance files depend on the example host
			host := v.Destination.Pattern
			if host == "*" {
				host = "the catch-all host"
			}
			shown := effect.DroppedPaths(svc.Ref, host, paths, current)
			gap.Text, gap.Message = shown.Text, shown.Message
		}
		c.gaps.Add(gap)
	}
}

// lostMatches returns the paths of the match conditions that led from a host to the old backend, and lead to neither backend in the head.
func (c *classifier) lostMatches(host, old, current string) (paths []string) {
	after := slices.Concat(matchesTo(c.Networks[reach.Head], host, old), matchesTo(c.Networks[reach.Head], host, current))
	for _, before := range matchesTo(c.Networks[reach.Base], host, old) {
		if !slices.ContainsFunc(after, func(match *networking.HTTPMatchRequest) bool { return proto.Equal(before, match) }) {
			paths = append(paths, cmp.Or(before.GetUri().GetExact(), before.GetUri().GetPrefix(), before.GetUri().GetRegex(), "/"))
		}
	}
	slices.Sort(paths)
	return slices.Compact(paths)
}

// matchesTo returns the match conditions of the routes from a host to a backend.
func matchesTo(n *dataplane.Network, host, backend string) (matches []*networking.HTTPMatchRequest) {
	for _, view := range n.Mesh.Views {
		for _, vs := range routesOf(view, host) {
			for _, route := range vs.Spec.GetHttp() {
				for _, to := range route.GetRoute() {
					if to.GetDestination().GetHost() == backend {
						matches = append(matches, route.GetMatch()...)
					}
				}
			}
		}
	}
	return matches
}
