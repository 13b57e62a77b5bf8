package explain

import (
	"fmt"
	"slices"
	"strings"

	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/cause"
	"github.com/mesh-audit/mesh-audit/audit/envoy"
	"github.com/mesh-audit/mesh-audit/audit/follow"
	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/dataplane"
)

// acrossClusters describes an outcome that is specific to meshes with several clusters, with its causes. The text is otherwise empty.
func (x *explainer) acrossClusters(e *follow.End) (text string, causes []result.Cause) {
	last, outcome := e.Path.Last(), &e.Path.Outcome
	switch outcome.Reason {
	case dataplane.EndpointsNotInInput:
		proxy := e.Last().Proxy
		return "depends on " + outcome.Details, append(x.causes.NoEndpoints(proxy, last.Envoy.Outcome.Cluster), *proxy.View.MissingClusters)
	case dataplane.ServiceInOtherCluster:
		return x.target.Host + " does not resolve in cluster " + x.caller.ClusterName(), []result.Cause{{
			Object: last.Object,
			Text: "Kubernetes DNS resolves only the Services of its own cluster. Create this Service in " + x.caller.ClusterName() +
				", or enable DNS proxying",
		}}
	case dataplane.NetworkGatewayDown:
		return "cannot connect to the east-west gateway on the way to " + e.Path.Backend().Host,
			[]result.Cause{{Object: last.Object, Text: "the gateway's Service has no ready endpoints on the cross-network port"}}
	case dataplane.NoNetworkGateway, dataplane.NetworkGatewayUnknown:
		step := e.Path.Steps[slices.IndexFunc(e.Path.Steps, func(s *dataplane.Step) bool { return s.Unconnected != nil })]
		if text = outcome.Details; !outcome.Failed() {
			text = "depends on " + text
		}
		return text, []result.Cause{{Object: x.causes.Owner(step.Unconnected.Pod), Text: fmt.Sprintf(
			"the pods are in network %s, and the client is in %s. Traffic between networks requires mutual TLS and an east-west gateway. The "+
				"gateway's Service needs an external address and the label "+
				"topology.istio.io/network=%[1]s", step.Unconnected.Network(), step.Flow.From.Network())}}
	case dataplane.NoFilterChain, dataplane.NoListener:
		if last.Flow.EastWest {
			host := e.Path.Backend().Host
			exposed := host
			if subset := e.Path.Backend().Subset; subset != "" {
				exposed = "subset " + subset + " of " + host
			}
			return "the east-west gateway " + nameOf(e.Last().Proxy) + " does not expose " + exposed, x.notExposedAcrossNetworks(e.Last(), host)
		}
	default:
	}
	return "", nil
}

// notExposedAcrossNetworks explains why an east-west gateway has no filter chain for the SNI that a client sends.
func (x *explainer) notExposedAcrossNetworks(r *follow.Round, host string) (out []result.Cause) {
	for _, g := range r.Proxy.View.Gateways {
		for i, server := range g.Spec.GetServers() {
			if server.GetTls().GetMode() != networking.ServerTLSSettings_AUTO_PASSTHROUGH || !x.selectsGateway(g, r.Proxy) {
				continue
			}
			if slices.ContainsFunc(server.GetHosts(), func(h string) bool { return cause.Covers(h[strings.IndexByte(h, '/')+1:], host) }) &&
				len(r.Call.TLS) > 0 {
				sni := envoy.ParseClusterName(r.Call.TLS[0].ServerName)
				return x.causes.NoCluster(r.Proxy, envoy.OutboundCluster(sni.Port, sni.Subset, host), 0)
			}
			out = append(out, result.Cause{Object: g.Ref(), Field: g.Field(fmt.Sprintf("spec.servers[%d].hosts", i)),
				Text: "the AUTO_PASSTHROUGH server exposes only " + strings.Join(server.GetHosts(), ", ")})
		}
	}
	if out == nil {
		out = []result.Cause{{Object: x.causes.Owner(r.Proxy.Pod),
			Text: "no Gateway in cluster " + r.Proxy.View.Home.Name +
				" selects the east-west gateway and has a server with TLS mode AUTO_PASSTHROUGH"}}
	}
	return out
}

func (x *explainer) selectsGateway(g *gateway, p *mesh.Proxy) bool {
	merged := x.causes.Gateways(p)
	return merged != nil && slices.Contains(merged.Names, g.Namespace+"/"+g.Name)
}

// addServerClusters lists the clusters behind each backend of an outcome.
func addServerClusters(o *result.Outcome, ends []follow.End) {
	paths := make([]dataplane.Path, len(ends))
	for i := range ends {
		paths[i] = ends[i].Path
	}
	for i := range o.AnsweredBy {
		a := &o.AnsweredBy[i]
		a.Clusters = dataplane.ServerClusters(paths, func(p *dataplane.Path) bool {
			return p.Backend().Host == "" || p.Backend() == dataplane.Backend{Host: a.Service, Port: a.Port, Subset: a.Subset}
		})
	}
}

// passesTLS reports whether a round is that of an east-west gateway, which only extends the client's connection.
func passesTLS(e *follow.End, round int) bool {
	return round > 0 && slices.ContainsFunc(e.Path.Steps, func(s *dataplane.Step) bool {
		return s.Flow.EastWest && s.Envoy != nil && s.Flow.At.Proxy() == e.Rounds[round].Proxy
	})
}
