package dependency

import (
	"cmp"
	"sync"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
)

// gatewayRecords returns the route destinations of each gateway, and the hosts that the proxy of a gateway or waypoint connects to.
func (x *Hosts) gatewayRecords() (list []Record) {
	scoper := sync.OnceValue(func() *scope.Scoper { return scope.NewScoper(x.View, scope.NewRecorder()) })
	byGateway, done := map[string][]*mesh.VirtualService{}, map[Client]bool{}
	for _, vs := range x.View.VirtualServices {
		for _, gateway := range vs.Spec.GetGateways() {
			byGateway[gateway] = append(byGateway[gateway], vs)
		}
	}
	for _, proxy := range x.View.Proxies {
		if proxy.Kind == mesh.SidecarProxy || done[ClientOf(proxy.Pod)] {
			continue
		}
		c := ClientOf(proxy.Pod)
		done[c] = true
		attaches := func(policy scope.Policy, namespace string) bool { return scope.Attaches(policy, namespace, proxy) }
		list = append(list, x.envoyNeeds(c, mesh.RouterProxy, attaches)...)
		if proxy.Kind != mesh.RouterProxy {
			continue
		}
		for _, gateway := range cmp.Or(scoper().MergedGateway(proxy), &scope.MergedGateway{}).Names {
			for _, vs := range byGateway[gateway] {
				r := Record{Client: c, Kind: Route, Source: vs.Ref(), relation: "destination of"}
				list = append(list, forHosts(r, DestinationsOf(vs.Spec)...)...)
			}
		}
	}
	return list
}

// namespaceRecords returns the hosts for which a namespace has an alias, routing rules or a ServiceEntry.
// They are weak, because they do not show which workload uses the host.
func (x *Hosts) namespaceRecords() (list []Record) {
	add := func(namespace, host string, kind Kind, relation string, source result.Ref) {
		list = append(list, Record{Client: Client{Namespace: namespace}, Host: host, Kind: kind, Weak: true, Source: source, relation: relation})
	}
	isForeign := func(host, namespace string) bool {
		return len(x.View.ServicesByHost(host)) > 0 && x.View.Service(host, namespace) == nil
	}
	for _, svc := range x.View.Services {
		if svc.ExternalName != "" {
			add(svc.Namespace, svc.Host, Route, "ExternalName", svc.Ref)
		}
		for _, namespace := range x.intendedUsers(svc) {
			add(namespace, svc.Host, ServiceEntry, "declared by", svc.Ref)
		}
	}
	for _, cfg := range x.View.DestinationRules {
		if host := x.View.ResolveHost(cfg.Spec.GetHost(), cfg.Namespace); isForeign(host, cfg.Namespace) {
			add(cfg.Namespace, host, Route, "host of", cfg.Ref())
		}
	}
	for _, vs := range x.View.VirtualServices {
		destinations, forSidecars := x.Destinations[vs]
		for _, host := range vs.Spec.GetHosts() {
			if forSidecars && isForeign(host, vs.Namespace) {
				add(vs.Namespace, host, Route, "host of", vs.Ref())
			}
		}
		for _, host := range destinations {
			if x.View.Service(host, vs.Namespace) == nil {
				add(vs.Namespace, host, Route, "destination of", vs.Ref())
			}
		}
	}
	return list
}

// intendedUsers returns the namespaces that a ServiceEntry is exported to by name. A public one counts for its own namespace,
// unless it describes workloads of the mesh, as a Service does.
func (x *Hosts) intendedUsers(svc *mesh.Service) (namespaces []string) {
	if svc.Entry == nil || IsPlaceholder(svc) {
		return nil
	}
	for _, target := range x.View.EffectiveExportTo(svc) {
		switch {
		case target == ".", target == "*" && svc.External:
			namespaces = append(namespaces, svc.Namespace)
		case target != "*" && target != "~":
			namespaces = append(namespaces, target)
		}
	}
	return namespaces
}
