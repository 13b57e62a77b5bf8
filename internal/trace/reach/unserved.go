package reach

import (
	"cmp"
	"maps"
	"slices"

	"k8s.io/utils/ptr"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/hostname"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

type hostPath struct{ host, path string }

// compareUnservedRoutes finds the new faults in routes that no gateway serves, and that therefore lead no request to their backends.
// It skips the hosts whose requests already show a failure.
func (c *Comparison) compareUnservedRoutes(failing map[string]bool, visit func(*Difference)) {
	base, head := c.Networks[Base], c.Networks[Head]
	i := slices.IndexFunc(c.Clients, func(c *Client) bool { return c.Kind == GatewayClient && c.Pods[Base] != nil && c.Pods[Head] != nil })
	if i < 0 || c.options.Only != nil {
		return
	}
	gateway, old, current := c.Clients[i], declaredBackends(base.Mesh), declaredBackends(head.Mesh)
	for _, key := range slices.SortedFunc(maps.Keys(current), func(a, b hostPath) int { return cmp.Compare(a.host+a.path, b.host+b.path) }) {
		added := slices.DeleteFunc(slices.Clone(current[key]), func(b dataplane.Backend) bool { return slices.Contains(old[key], b) })
		replaced := slices.DeleteFunc(old[key], func(b dataplane.Backend) bool { return slices.Contains(current[key], b) })
		if len(replaced) == 0 || len(added) == 0 || failing[key.host] {
			continue
		}
		fault := dataplane.NewFault(base, base.TraceBackends(gateway.Pods[Base], replaced), head, head.TraceBackends(gateway.Pods[Head], added))
		if fault == nil || len(fault.Steps) > 1 || head.Doubt(fault).Text != "" || c.isServed(key) { // later steps depend on the gateway
			continue
		}
		d := newDestination(dataplane.HTTP, key.host, 80, nil)
		d.client, d.Request.Path = gateway, key.path
		before, _ := base.Trace(gateway.Request(d.Request, Base)) // an external client always exists
		after, _ := head.Trace(gateway.Request(d.Request, Head))
		visit(&Difference{
			Destination: d, Request: gateway.Request(d.Request, Base), Client: gateway, Clients: SetOf(gateway.ID),
			Before: Summarize(before), After: Summarize(after), NewFault: fault,
		})
	}
}

// isServed reports whether any gateway of the base mesh answers a request, or selects a backend for it.
func (c *Comparison) isServed(key hostPath) bool {
	return slices.ContainsFunc(c.destinations, func(d *Destination) bool {
		if d.client == nil || d.client.Kind != GatewayClient || !hostname.Overlap(d.Name(), key.host) {
			return false
		}
		r := d.client.Request(d.Request, Base)
		r.Path = key.path
		paths, _ := c.Networks[Base].Trace(r)
		return slices.ContainsFunc(paths, func(p dataplane.Path) bool { return !p.Outcome.Failed() || p.Backend().Host != "" })
	})
}

// declaredBackends returns the backends of the HTTP rules that are written for gateways, by the path of their first match.
func declaredBackends(m *mesh.Mesh) map[hostPath][]dataplane.Backend {
	view, backends := m.Views[0], map[hostPath][]dataplane.Backend{}
	add := func(hosts []string, path string, backend dataplane.Backend) {
		for _, host := range slices.DeleteFunc(slices.Clone(hosts), view.OfCluster) {
			key := hostPath{host, cmp.Or(path, "/")}
			backends[key] = append(backends[key], backend)
		}
	}
	for _, vs := range view.VirtualServices {
		if vs.MadeOf != nil || !slices.ContainsFunc(vs.Spec.GetGateways(), func(name string) bool { return name != "mesh" }) {
			continue
		}
		for _, rule := range vs.Spec.GetHttp() {
			for _, route := range rule.GetRoute() {
				uri, to := first(rule.GetMatch()).GetUri(), route.GetDestination()
				if uri.GetRegex() == "" && (route.GetWeight() > 0 || len(rule.GetRoute()) == 1) {
					add(vs.Spec.GetHosts(), uri.GetExact()+uri.GetPrefix(),
						dataplane.Backend{Host: to.GetHost(), Port: int(to.GetPort().GetNumber()), Subset: to.GetSubset()})
				}
			}
		}
	}
	for i := range m.Snapshot.Routing {
		route := &m.Snapshot.Routing[i]
		spec, isHTTP := route.Spec.(*gatewayv1.HTTPRouteSpec)
		if !isHTTP || !slices.ContainsFunc(m.Idle, func(idle result.Idle) bool { return idle.Object == route.Ref() }) {
			continue
		}
		for _, rule := range spec.Rules {
			for _, to := range rule.BackendRefs {
				host := view.KubernetesHost(string(to.Name), cmp.Or(string(ptr.Deref(to.Namespace, "")), route.Namespace))
				if path := ptr.Deref(first(rule.Matches).Path, gatewayv1.HTTPPathMatch{}); ptr.Deref(to.Kind, "Service") == "Service" &&
					ptr.Deref(to.Weight, 1) > 0 {
					add(route.Hostnames(), ptr.Deref(path.Value, ""), dataplane.Backend{Host: host, Port: int(ptr.Deref(to.Port, 0))})
				}
			}
		}
	}
	return backends
}

func first[T any](list []T) (item T) {
	if len(list) > 0 {
		item = list[0]
	}
	return item
}
