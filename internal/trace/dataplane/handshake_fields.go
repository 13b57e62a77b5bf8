package dataplane

import (
	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	"google.golang.org/protobuf/proto"
)

// HandshakeFields returns the fields of a cluster that select its servers and its TLS settings. It returns other messages unchanged.
func HandshakeFields(message proto.Message) proto.Message {
	c, isCluster := message.(*clusterv3.Cluster)
	if !isCluster {
		return message
	}
	return &clusterv3.Cluster{
		ClusterDiscoveryType: c.GetClusterDiscoveryType(), LoadAssignment: c.GetLoadAssignment(),
		TransportSocket: c.GetTransportSocket(), TransportSocketMatches: c.GetTransportSocketMatches(),
		TypedExtensionProtocolOptions: c.GetTypedExtensionProtocolOptions(),
	}
}
