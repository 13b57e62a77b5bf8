package mesh

import (
	"slices"
	"strings"

	networking "istio.io/api/networking/v1alpha3"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/resource/unseen"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// ambientGaps reports the features of ambient mode that are in use and not modeled.
func (v *View) ambientGaps(g *gaps) {
	if v.Ambient == nil {
		return
	}
	blocking := func(code result.GapCode, object result.Ref, text string) {
		g.add(result.Gap{Kind: result.Unmodelled, Code: code, Object: object, All: true, Blocks: result.BlocksRequests, Text: text})
	}
	if v.Flags.AmbientMultiNetwork {
		v.multiNetworkGaps(g)
	}
	if !v.Flags.AmbientWaypoints {
		blocking("ambient-waypoints-off", v.istiodRef(),
			"PILOT_ENABLE_AMBIENT_WAYPOINTS is false, but ambient mode with waypoints turned off is not modeled")
	}
	for _, w := range v.Ambient.gateways {
		hbone := slices.ContainsFunc(w.spec.Listeners, func(l gatewayv1.Listener) bool { return l.Protocol == "HBONE" })
		switch class := string(w.spec.GatewayClassName); {
		case class == "istio-remote" && hbone && w.Labels[networkLabel] != "" && !v.SharesGlobalServices():
			blocking("hbone-network-gateway", w.Ref(), "the Gateway is an HBONE network gateway, but ambient mode across networks is not modeled")
		case class != snapshot.WaypointClass && !w.ready() && !v.Whole && v.Ambient.requested[podKey{w.Namespace, w.Name}]:
			blocking("waypoint-class", w.Ref(), "the Gateway is used as a waypoint, but waypoints of class "+class+" are not modeled")
		}
	}
	for _, used := range v.Ambient.Services {
		for _, other := range v.byHost[used.Host] {
			if used.Entry != nil && other.Entry != nil && other.Entry != used.Entry &&
				other.Namespace == used.Namespace && other.Created == used.Created {
				g.add(result.Gap{Kind: result.Assumed, Object: other.Ref, All: true, Counted: true,
					Text: "ServiceEntry " + used.ObjectName + " also defines " + used.Host + ", and mesh-audit assumes that it was created first. " +
						"ztunnel and waypoints use only the oldest ServiceEntry for a host in each namespace"})
			}
		}
	}
	var onDemand []string
	for _, p := range v.Ztunnels {
		if p.RequestsOnDemand() {
			onDemand = append(onDemand, p.Namespace+"/"+p.Name)
		}
	}
	if len(onDemand) > 0 {
		g.add(result.Gap{Kind: result.Assumed, Proxies: onDemand, Counted: true,
			Text: "XDS_ON_DEMAND is true, so ztunnel receives only the workloads that it requests. The predicted size is an upper bound"})
	}
}

// multiNetworkGaps reports the meshes in which the effect of AMBIENT_ENABLE_MULTI_NETWORK is not predicted.
// With only one cluster in the input, package coverage reports the changes that can affect the others.
func (v *View) multiNetworkGaps(g *gaps) {
	report := func(code result.GapCode, object result.Ref, text string) {
		gap := result.Gap{Kind: result.Unmodelled, Object: object, All: true, Text: text}
		if v.Multicluster() {
			gap.Code = code
			gap.Blocks = result.BlocksRequests
		}
		g.add(gap)
	}
	if !v.SharesGlobalServices() {
		report("ambient-multi-network", v.istiodRef(), "AMBIENT_ENABLE_MULTI_NETWORK is true, but ambient mode across networks is not modeled "+
			"before Istio 1.29.6 and 1.30.3")
		return
	}
	for _, remote := range v.Ambient.Remotes {
		if !remote.Home.Primary {
			report("ambient-multi-network", v.istiodRef(), "AMBIENT_ENABLE_MULTI_NETWORK is true, but the input has no istiod for cluster "+
				remote.Cluster+". Ambient mode needs an istiod in every cluster")
		} else if remote.trustDomain != "" && remote.trustDomain != v.Config.GetTrustDomain() {
			report("ambient-trust-domains", v.istiodRef(), "cluster "+remote.Cluster+" has another trust domain, "+
				"but ambient mode across trust domains is not modeled")
		}
	}
	if evidence := v.networkEvidence(); evidence != "" && v.Ambient.Network == "" {
		g.add(effect.Problem("%s, but the input has no label "+networkLabel+" on namespace %s", evidence, v.Namespace).
			Explain("That label sets the network of ambient workloads").Next("Add the labeled Namespace to the input").
			Describe(result.Gap{
				Kind: result.Unmodelled, Code: "ambient-network-label", Object: v.istiodRef(), All: true, Blocks: result.BlocksRequests,
			}))
	}
	for _, gateway := range v.NetworkGateways() {
		if gateway.HBONEPort != 0 && gateway.Address == "" && gateway.Cluster != v.Cluster {
			report("ambient-node-gateway", gateway.Object, "this east-west gateway is exposed on node IP addresses, which mesh-audit does not read")
		}
	}
	for _, w := range v.Ambient.gateways {
		passesTLS := slices.ContainsFunc(w.spec.Listeners, func(l gatewayv1.Listener) bool { return l.Protocol != "HBONE" })
		if w.spec.GatewayClassName == snapshot.EastWestClass && passesTLS {
			report("east-west-tls-listener", w.Ref(), "the TLS listeners of an ambient east-west gateway are not modeled")
		}
	}
	v.selectedAmbientGatewayGaps(g)
}

// networkEvidence returns a clause if the installation names a network that istiod's namespace lacks, and otherwise "".
func (v *View) networkEvidence() string {
	if declared := v.ContradictingNetwork(); declared != "" {
		return "global.network is " + declared
	}
	if v.Multicluster() && v.Home.Snapshot.Elsewhere[unseen.NetworkLabel(v.Namespace)] {
		return "the Istio installation or its east-west gateway names a network"
	}
	return ""
}

// selectedAmbientGatewayGaps reports the Istio Gateways that add TCP or TLS listeners to an ambient east-west gateway.
// A Gateway without a selector does so (Istio pilot/pkg/networking/core/listener_waypoint.go).
func (v *View) selectedAmbientGatewayGaps(g *gaps) {
	addsListener := func(server *networking.Server) bool {
		port := server.GetPort()
		return port.GetNumber() != HBONEPort && (server.GetTls() != nil || !strings.EqualFold(port.GetProtocol(), "HTTP"))
	}
	for _, p := range v.Proxies {
		if !p.IsAmbientGateway() {
			continue
		}
		for _, gateway := range v.Gateways {
			_, _, isBound := p.Bound(gateway)
			if !isBound || !slices.ContainsFunc(gateway.Spec.GetServers(), addsListener) {
				continue
			}
			g.forProxy(result.Gap{
				Kind: result.Unmodelled, Code: "east-west-tls-listener", Object: gateway.Ref(), Blocks: result.BlocksRequests,
				Text: "this Gateway also selects an ambient east-west gateway, whose TCP and TLS listeners are not modeled",
			}, p.Namespace+"/"+p.Name)
		}
	}
}

// RequestsOnDemand reports whether a ztunnel receives only the workloads that it requests.
func (p *Proxy) RequestsOnDemand() bool {
	return p.Kind == ZtunnelProxy && isTrue(valuesOf(p.Pod.Proxy.Env)["XDS_ON_DEMAND"])
}
