package explain

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/cause"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// This file has the rows that are specific to ambient mode, and to meshes with several clusters.

func ambientDisabledCauses(t *traced) []result.Cause {
	c := result.Cause{Field: "env[PILOT_ENABLE_AMBIENT]", Text: "ambient mode is not enabled in istiod"}
	if istiod := t.last.Proxy.View.Istiod; istiod != nil {
		c.Object = istiod.Ref()
	}
	return []result.Cause{c}
}

func ztunnelClosesText(t *traced) string {
	return "ztunnel closes the connection to " + t.called() + " because " + message(t)
}

func unknownToZtunnelCauses(t *traced) []result.Cause {
	text := "istiod does not send this workload to ztunnel"
	return []result.Cause{{Object: t.causes.Owner(t.step.Flow.At.Pod), Word: cause.NamespaceUnread, Text: text}}
}

func waypointUnavailableCauses(t *traced) []result.Cause {
	text := "this waypoint has no ready pods, and ztunnel never bypasses a waypoint"
	return []result.Cause{{Object: t.step.Route.Waypoint.Ref(), Text: text}}
}

func strictVMText(t *traced) string {
	return t.sender() + " sends plaintext to a virtual machine whose sidecar requires mutual TLS"
}

func virtualMachineCauses(t *traced) []result.Cause {
	text := "ztunnel and waypoints use mutual TLS only over HBONE. Enable HBONE on the virtual machine, and set the label " +
		"networking.istio.io/tunnel: http"
	if sender := t.step.Flow.From; sender == nil || !sender.Ambient && !sender.IsWaypoint() {
		text = "a PeerAuthentication applies to this machine's sidecar. The client needs a proxy, and a DestinationRule must not disable TLS"
	}
	return []result.Cause{{Object: t.ways.Network().MachineAt(t.step.Flow.Destination.Addr()).Ref(), Text: text}}
}

func missingClustersCauses(t *traced) []result.Cause {
	if t.step.Route != nil {
		global := result.Cause{Object: t.step.Object, Text: "this Service is global, and has no ready pods in this cluster"}
		return []result.Cause{global, *t.last.Proxy.View.MissingClusters}
	}
	return append(t.causes.NoEndpoints(t.last.Proxy, t.response().Cluster), *t.last.Proxy.View.MissingClusters)
}

func otherClusterText(t *traced) string {
	return t.target.Host + " does not resolve in cluster " + t.caller.ClusterName()
}

func otherClusterCauses(t *traced) []result.Cause {
	if t.step.Flow.At.UsesZtunnelDNS() {
		return []result.Cause{{Object: t.step.Object, Text: "ztunnel resolves another cluster's Service only if it is global and in the " +
			"same network. Create this Service in " + t.caller.ClusterName() + " too, and make it global in both clusters"}}
	}
	return []result.Cause{{Object: t.step.Object, Text: "Kubernetes DNS resolves only the Services of its own cluster. " +
		"Create this Service in " + t.caller.ClusterName() + ", or enable DNS proxying"}}
}

func gatewayDownText(t *traced) string {
	return "cannot connect to the east-west gateway on the way to " + cmp.Or(t.end.Path.Backend().Host, t.host)
}

func gatewayDownCauses(t *traced) []result.Cause {
	return []result.Cause{{Object: t.step.Object, Text: "the gateway's Service has no ready endpoints on the cross-network port"}}
}

func unconnectedCauses(t *traced) []result.Cause {
	steps := t.end.Path.Steps
	i := slices.IndexFunc(steps, func(s *dataplane.Step) bool { return s.Unconnected != nil })
	if i < 0 { // in ambient mode, istiod withholds the endpoints
		backend := t.end.Path.Backend()
		return t.causes.NoEndpoints(t.last.Proxy, envoy.OutboundCluster(backend.Port, "", backend.Host))
	}
	step := steps[i]
	if c, found := t.ways.Network().UnaddressedGateways()[step.Unconnected.Network()]; found {
		return []result.Cause{c}
	}
	return []result.Cause{{Object: t.causes.Owner(step.Unconnected.Pod), Text: fmt.Sprintf(
		"the pods are in network %s, and the client is in %s. Traffic between networks requires mutual TLS and an east-west gateway. The "+
			"gateway's Service needs an external address and the label topology.istio.io/network=%[1]s",
		step.Unconnected.Network(), step.Flow.From.Network())}}
}

// notExposedText describes an east-west gateway that has no listener or filter chain for a service.
func notExposedText(t *traced) string {
	if t.step.Flow.AtAmbientGateway() {
		return "the east-west gateway " + t.at() + " does not expose " + t.step.Flow.Tunnel.Authority
	}
	backend := t.end.Path.Backend()
	exposed := backend.Host
	if backend.Subset != "" {
		exposed = "subset " + backend.Subset + " of " + backend.Host
	}
	return "the east-west gateway " + t.at() + " does not expose " + exposed
}
