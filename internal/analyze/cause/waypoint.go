package cause

import (
	"fmt"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// Values of result.Cause.Word for ambient mode.
const (
	HBONEBlocked     = "hbone-blocked"              // a NetworkPolicy does not allow port 15008
	WaypointBypassed = result.CauseWaypointBypassed // a gateway does not use the destination's waypoint
)

// SourceAddressInTunnel explains why an IP address condition does not match at a waypoint, or at a sidecar with ambient clients.
const SourceAddressInTunnel = "before Istio 1.32, ipBlocks, notIpBlocks and source.ip cannot match the client's IP address on traffic " +
	"that arrives through an HBONE tunnel"

// WaypointProblems returns the reasons why istiod ignores the waypoint labels of a service or workload.
func WaypointProblems(b *mesh.WaypointBinding, namespace string) (out []result.Cause) {
	add := func(label string, gateway result.Ref, problem mesh.WaypointProblem) {
		name := "Gateway " + gateway.Namespace + "/" + gateway.Name
		text := map[mesh.WaypointProblem]string{
			mesh.WaypointNotFound:        name + " was not found",
			mesh.WaypointNotReady:        name + " has no address in its status",
			mesh.WaypointNamespaceDenied: "the allowedRoutes field of " + name + " does not allow namespace " + namespace,
			mesh.WaypointWrongType: "the istio.io/waypoint-for label of " + name + " does not allow traffic to this type of " +
				"destination (by default, a waypoint handles only traffic to services)",
			mesh.WaypointNotVisible:  "serviceEntryVisibility hides the ServiceEntry from the namespace of " + name,
			mesh.CanaryIsPrimary:     name + " is both the primary and the canary waypoint",
			mesh.CanaryInvalidWeight: "the istio.io/use-waypoint-canary-weight annotation is not an integer from 0 to 100",
		}[problem]
		out = append(out, result.Cause{
			Object: b.DeclaredBy.Ref(), Field: "metadata.labels[" + label + "]", Text: text + ", so istiod ignores the " + label + " label",
		})
	}
	if b.Problem != 0 {
		add("istio.io/use-waypoint", b.Requested, b.Problem)
	}
	if b.CanaryProblem != 0 {
		add("istio.io/use-waypoint-canary", b.CanaryRequested, b.CanaryProblem)
	}
	return out
}

// TargetsService reports whether the targetRefs of a policy name a Service or ServiceEntry. svc can be nil.
func TargetsService[S scope.Policy](policy *snapshot.Config[S], svc *mesh.Service) bool {
	for _, ref := range scope.TargetRefs(policy.Spec) {
		if svc != nil && policy.Namespace == svc.Namespace && ref.GetKind() == svc.Ref.Kind && ref.GetName() == svc.Ref.Name {
			return true
		}
	}
	return false
}

// HiddenFromWaypoint returns the cause if a waypoint handles a service that is not exported to it. istiod then sends
// the service's clusters without endpoints (WP-10).
func (f *Finder) HiddenFromWaypoint(waypoint *mesh.Proxy, svc *mesh.Service) []result.Cause {
	if waypoint.Kind != mesh.WaypointProxy || f.Known(waypoint, svc.Host) != nil {
		return nil
	}
	receiver := "its waypoint"
	if waypoint.IsAmbientGateway() {
		receiver = "the east-west gateway"
	}
	text := fmt.Sprintf("the %s is not exported to namespace %s, so %s receives no endpoints", svc.Ref.Kind, waypoint.Namespace, receiver)
	return []result.Cause{notExported(svc, text)}
}

// unusableWaypoint explains why a gateway that sends a service's traffic to its waypoint has no endpoints (AMB-15).
func (f *Finder) unusableWaypoint(gateway *mesh.Proxy, svc *mesh.Service) []result.Cause {
	b := gateway.View.ServiceWaypoint(svc)
	if gateway.Kind != mesh.RouterProxy || b.Waypoint == nil || !b.Ingress {
		return nil
	}
	if own := gateway.View.WaypointService(b.Waypoint); own != nil && f.Known(gateway, own.Host) == nil {
		return []result.Cause{notExported(own, "the waypoint's Service is not exported to the gateway's namespace, "+gateway.Namespace)}
	}
	return []result.Cause{{Object: b.Waypoint.Ref(), Word: NoEndpoint, Text: "the waypoint of " + svc.Host + " has no ready pods"}}
}

// waypointRule returns the DestinationRule that a waypoint applies to one of its services, or zero. The waypoint's clusters
// name the rule only if it has a traffic policy.
func (f *Finder) waypointRule(p *mesh.Proxy, svc *mesh.Service) result.Ref {
	if p.Kind == mesh.WaypointProxy {
		if rule := f.Scope(p).InboundDestinationRule(svc); rule != nil && len(rule.From) > 0 {
			return rule.From[0].Ref()
		}
	}
	return result.Ref{}
}

func notExported(svc *mesh.Service, text string) result.Cause {
	c := result.Cause{Object: svc.Ref, Field: "spec.exportTo", Word: "exportTo", Text: text}
	if svc.Kubernetes {
		c.Field = "metadata.annotations[" + exportToAnnotation + "]"
	}
	return c
}
