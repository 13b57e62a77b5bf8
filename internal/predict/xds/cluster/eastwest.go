package cluster

import (
	"strconv"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	endpointv3 "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"
	"google.golang.org/protobuf/types/known/structpb"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
)

// This file has the clusters and endpoints of ambient mode across networks.

// nestsTunnels reports whether the proxy's endpoints in other networks are reached with one HBONE tunnel inside another (AMC-8).
func (cb *clusterBuilder) nestsTunnels() bool {
	return cb.View.SharesGlobalServices() && cb.proxy.Kind != mesh.SidecarProxy
}

// staysInNetwork reports whether a feature flag removes the proxy's endpoints in other networks (AMC-9).
func (cb *clusterBuilder) staysInNetwork() bool {
	if cb.proxy.IsIngress() {
		return !cb.View.Flags.IngressMultiNetwork
	}
	return cb.proxy.Kind == mesh.WaypointProxy && !cb.proxy.IsAmbientGateway() && !cb.View.Flags.WaypointMultiNetwork
}

// throughNestedTunnel addresses a network's gateway through the internal listener inner_connect_originate.
// Both tunnels ask for the service's host name and port.
func (e *endpointSource) throughNestedTunnel(ep *endpointv3.LbEndpoint, gateway networkGateway) {
	peer := envoy.HostPort(gateway.address, int(gateway.hbonePort))
	ep.GetEndpoint().Address = internalAddress(envoy.InnerConnectOriginate, peer)
	metadata := ep.Metadata.FilterMetadata
	metadata[originalDstMetadata] = textFields("local", peer)
	if metadata["istio"] == nil {
		metadata["istio"] = &structpb.Struct{Fields: map[string]*structpb.Value{}}
	}
	target := textFields("hbone_target_address", e.service.Host+":"+strconv.Itoa(e.port.Number))
	metadata["istio"].Fields["double_hbone"] = structpb.NewStructValue(target)
	delete(metadata, "envoy.transport_socket_match")
	if e.marksTunnels() {
		metadata["envoy.transport_socket_match"] = textFields("tunnel", "http")
	}
}

// eastWestClusters returns the fixed clusters of an ambient east-west gateway, which adds no TLS to the inner tunnel (AMC-12).
func (cb *clusterBuilder) eastWestClusters() []*cluster {
	encap := cb.internalCluster(envoy.EncapCluster, envoy.ForwardInnerConnect)
	encap.http = nil
	encap.Filters = nil
	forward := cb.connectOriginate()
	forward.Name = envoy.ForwardInnerConnect
	forward.AltStatName = envoy.ForwardInnerConnect + ";"
	forward.http = nil
	forward.TransportSocket = nil
	return []*cluster{cb.internalCluster(envoy.MainInternal, envoy.MainInternal), encap, forward, {Cluster: cb.blackHole()}}
}

// exposedClusters returns an ambient east-west gateway's TCP cluster for each port of a service. DestinationRules do not apply (AMC-11).
func (cb *clusterBuilder) exposedClusters(svc *scope.Service) (out []*result.Resource) {
	for _, port := range svc.Ports {
		if port.Protocol == mesh.UDP {
			continue
		}
		c := cb.waypointBase(envoy.WaypointCluster(port.Number, false, "", svc.Host), svc.Service, port)
		if c == nil {
			continue
		}
		cb.applyPool(c, nil, nil)
		cb.applyLoadBalancer(c, svc.Service, nil, port)
		if c.GetType() == clusterv3.Cluster_ORIGINAL_DST {
			c.LbPolicy = clusterv3.Cluster_CLUSTER_PROVIDED
		}
		c.setEDS()
		c.TransportSocket = cb.metadataSocket(rawBufferSocket("raw_buffer"))
		r, _ := cb.resource(c.finish(), svc.Host, nil)
		r.Because = []result.ReasonID{svc.Because}
		out = append(out, &r)
	}
	return uniqueNames(out)
}
