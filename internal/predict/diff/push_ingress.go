package diff

import (
	"fmt"

	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/wds"
)

// ingressEvents returns the endpoint pushes that a changed WDS resource causes for the services that gateways reach through a waypoint
// (PUSH-15; Istio pilot/pkg/serviceregistry/ambient sidecar_interop.go, RegisterEdsShim).
func (c *comparer) ingressEvents(f *found, changes *ambientChanges) (events []*event) {
	if c.everyIstiod(func(rules pushRules) bool { return !rules.routesIngressToWaypoints }) {
		return nil
	}
	var services []*wds.Service
	was, is := messageOf[wds.Service](f.base), messageOf[wds.Service](f.head)
	switch {
	case ingressBinding(was) == ingressBinding(is):
	case is != nil:
		services = append(services, is)
	default:
		services = append(services, was)
	}
	for _, r := range []*result.Resource{f.base, f.head} {
		if workload := messageOf[wds.Workload](r); workload != nil {
			services = append(services, changes.servicesBehind(workload)...)
		}
	}
	for _, svc := range services {
		source := objectOf(svc.Source.Ref())
		events = append(events, &event{kind: "Endpoints", object: source, service: source, hosts: []string{svc.Hostname}})
	}
	return events
}

// messageOf returns nil for a missing resource, for another type of message, and in a saved report.
func messageOf[T any](r *result.Resource) *T {
	if r == nil {
		return nil
	}
	message, _ := r.Message.(*T)
	return message
}

// ingressBinding describes the waypoints through which gateways reach a service. It is empty if there are none, or svc is nil.
func ingressBinding(svc *wds.Service) string {
	if svc == nil || svc.Waypoint == nil || !svc.IngressUseWaypoint && !svc.Global {
		return ""
	}
	return fmt.Sprint(svc.IngressUseWaypoint, svc.Waypoint, svc.WeightedWaypoints)
}

// servicesBehind returns the services that gateways reach through a workload. Only a waypoint has any.
func (a *ambientChanges) servicesBehind(workload *wds.Workload) []*wds.Service {
	if workload.Pod == nil {
		return nil
	}
	if a.byWaypoint == nil {
		a.byWaypoint = indexByWaypoint(a.addresses)
	}
	return a.byWaypoint[workload.Pod.Namespace+"/"+workload.Pod.Labels[gatewayv1.GatewayNameLabelKey]]
}

func indexByWaypoint(addresses []*result.Resource) map[string][]*wds.Service {
	index := map[string][]*wds.Service{}
	add := func(waypoint *wds.GatewayAddress, svc *wds.Service) {
		key := waypoint.Gateway.Namespace + "/" + waypoint.Gateway.Name
		index[key] = append(index[key], svc)
	}
	for _, r := range addresses {
		svc := messageOf[wds.Service](r)
		if ingressBinding(svc) == "" {
			continue
		}
		add(svc.Waypoint, svc)
		for _, weighted := range svc.WeightedWaypoints {
			add(weighted.Destination, svc)
		}
	}
	return index
}
