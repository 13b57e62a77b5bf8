package explain

import (
	"net"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/cause"
	"github.com/mesh-audit/mesh-audit/internal/trace/follow"
)

// This file has the rows for ambient mode across networks.

// notGlobalAtGateway explains why an ambient east-west gateway has no filter chain for a tunnel (AMC-11).
func (x *explainer) notGlobalAtGateway(r *follow.Round) []result.Cause {
	host, _, _ := net.SplitHostPort(r.Call.Tunnel.Authority)
	view := r.Proxy.View
	switch svc := x.causes.Service(r.Proxy, host); {
	case svc == nil:
	case len(view.GlobalDefinitions(svc)) == 0:
		c := view.ScopeCause(svc)
		c.Text += ". The east-west gateway of cluster " + view.Cluster + " forwards only to global Services"
		return []result.Cause{c}
	case svc.Port(int(r.Port())) == nil:
		return []result.Cause{cause.NoPort(svc, int(r.Port()))}
	case svc.Headless():
		return []result.Cause{{Object: svc.Ref, Field: "spec.clusterIP", Text: "an east-west gateway does not expose headless Services"}}
	}
	return []result.Cause{{Object: x.causes.Owner(r.Proxy.Pod), Text: "istiod in cluster " + view.Cluster + " sends this gateway no " +
		"filter chain for " + r.Call.Tunnel.Authority}}
}

func remoteIdentityText(t *traced) string {
	return "the client's ztunnel does not accept the identity in the certificate of " + t.at()
}

func remoteIdentityCauses(t *traced) []result.Cause {
	f, server := t.step.Flow, t.last.Proxy
	mismatch := "ztunnel accepts only " + strings.Join(f.AcceptedIdentities(), " or ") + ", but " + t.at() + " has " + server.Identity()
	if f.EastWest {
		return []result.Cause{{Object: t.step.Crossing.Gateway.Ref(), Field: "metadata.annotations[gateway.istio.io/service-account]",
			Text: mismatch + ". Set this annotation to the gateway's service account"}}
	}
	requested := t.ztunnel().Route.Service.Model
	there := t.causes.Service(server, requested.Host)
	if there == nil || !f.At.IsWaypoint() && t.step.Crossing.Service.Model == requested {
		return []result.Cause{{Object: t.causes.Owner(server.Pod), Text: mismatch}}
	}
	const advice = ". Use the same waypoint for the Service in every cluster"
	c := result.Cause{Object: there.Ref, Field: "metadata.labels[istio.io/use-waypoint]"}
	if binding := server.View.ServiceWaypoint(there); binding.Waypoint != nil {
		c.Object = binding.DeclaredBy.Ref()
		c.Text = "the Service has a waypoint in cluster " + server.Cluster + " that cluster " + t.caller.Cluster + " does not use. "
	} else {
		c.Text = "the Service has a waypoint in cluster " + t.caller.Cluster + ", but none in cluster " + server.Cluster + ". "
	}
	c.Text += mismatch + advice
	return []result.Cause{c}
}

func remotePodCauses(t *traced) []result.Cause {
	return []result.Cause{{Object: t.causes.Owner(t.step.Flow.At.Pod), Text: "these pods belong to a global Service, but are not in the " +
		"mesh. Add the label istio.io/dataplane-mode=ambient to them or to their namespace"}}
}

func ztunnelNetworkCauses(t *traced) []result.Cause {
	view := t.step.Flow.At.Proxy().View
	declared := view.ContradictingNetwork()
	if declared == "" {
		return []result.Cause{{Object: t.step.Object, Text: "a workload has the same address as this Service"}}
	}
	return []result.Cause{{Object: view.Namespaces[view.Namespace].Ref(), Field: "metadata.labels[topology.istio.io/network]",
		Text: "this label puts the cluster's workloads in network " + view.Ambient.Network + ", but global.network puts ztunnel in " +
			declared + ". Use one name in both"}}
}
