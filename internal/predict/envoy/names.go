package envoy

import (
	"strconv"
	"strings"
)

// Names of clusters that belong to no service (CDS-1).
const (
	BlackHoleCluster          = "BlackHoleCluster"
	PassthroughCluster        = "PassthroughCluster"
	InboundPassthroughCluster = "InboundPassthroughCluster"
	AllowAnyDynamicDNSCluster = "AllowAnyDynamicDNSCluster"
	ExternalSDSCluster        = "sds-external"
	UnknownService            = "UnknownService" // where a destination without a host leads; it is never sent
)

// OutboundCluster is the name of an outbound cluster; subset may be empty.
func OutboundCluster(port int, subset, host string) string {
	return "outbound|" + strconv.Itoa(port) + "|" + subset + "|" + host
}

// SNICluster is the name of an SNI-DNAT cluster, and the SNI of Istio mTLS.
func SNICluster(port int, subset, host string) string {
	return "outbound_." + strconv.Itoa(port) + "_." + subset + "_." + host
}

// InboundCluster is the name of an inbound cluster.
func InboundCluster(port int) string { return "inbound|" + strconv.Itoa(port) + "||" }

// ClusterName is what the name of a service's cluster tells.
type ClusterName struct {
	Direction, Subset, Host string
	Port                    int
}

// ParseClusterName reads a cluster's name (Istio pilot/pkg/model/service.go
// ParseSubsetKey). A name of another form gives what could be read.
func ParseClusterName(name string) ClusterName {
	sep := "|"
	if strings.HasPrefix(name, "outbound_.") || strings.HasPrefix(name, "inbound_.") {
		sep = "_."
	}
	var out ClusterName
	direction, rest, ok := strings.Cut(name, sep)
	if !ok {
		return out
	}
	out.Direction = direction
	port, rest, ok := strings.Cut(rest, sep)
	if !ok {
		return out
	}
	out.Port, _ = strconv.Atoi(port)
	subset, host, ok := strings.Cut(rest, sep)
	if !ok {
		return out
	}
	out.Subset = subset
	if direction == InboundVIP {
		_, out.Subset, _ = strings.Cut(subset, "/") // after "http" or "tcp"
	}
	if !strings.Contains(host, sep) {
		out.Host = host
	}
	return out
}

// PassthroughChain names the default chain that istiod adds (SIZE-14).
const PassthroughChain = "PassthroughFilterChain"

// Names of the listeners that all redirected traffic comes to; the others are
// named by address and port.
const (
	VirtualOutbound = "virtualOutbound"
	VirtualInbound  = "virtualInbound"
)
