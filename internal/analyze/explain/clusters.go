package explain

import (
	"fmt"
	"slices"
	"strings"

	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/cause"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/follow"
)

// notExposedAcrossNetworks explains why an east-west gateway has no filter chain for the SNI that a client sends.
func (x *explainer) notExposedAcrossNetworks(r *follow.Round, host string) (out []result.Cause) {
	if r.Proxy.IsAmbientGateway() && r.Call.Tunnel != nil {
		return x.notGlobalAtGateway(r)
	}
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
