package cluster

import (
	"unique"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/patch"
)

// clusterMemo keeps what was built for one view, so that each distinct shape
// is built once and scopes share the resources (SIZE-29, SIZE-30).
type clusterMemo struct {
	exchange  *clusterv3.Filter
	accounts  map[mesh.HostNamespace][]string
	clusters  map[clusterKey]*clusterSet
	resources map[resourceKey][]*result.Resource
	fixed     map[fixedKey]fixedClusters
	// edsNames holds the EDS service name of clusters where it is not the
	// cluster's name.
	edsNames    map[*result.Resource]string
	assignments map[assignmentResourceKey]*result.Resource
	metadata    map[endpointMetadataKey]*corev3.Metadata
	gateways    *networkGateways
	local       *clusterLocalHosts
	hbone       addressesByNetwork

	endpointParts map[int][]result.Part // by the number of endpoints

	shapes lastHandle[Shape]
	rules  lastHandle[result.Ref]
	places lastHandle[proxyPlace]
}

func newClusterMemo() *clusterMemo {
	return &clusterMemo{
		accounts:    map[mesh.HostNamespace][]string{},
		clusters:    map[clusterKey]*clusterSet{},
		resources:   map[resourceKey][]*result.Resource{},
		fixed:       map[fixedKey]fixedClusters{},
		edsNames:    map[*result.Resource]string{},
		assignments: map[assignmentResourceKey]*result.Resource{},
		metadata:    map[endpointMetadataKey]*corev3.Metadata{},

		endpointParts: map[int][]result.Part{},
	}
}

// Shape is all of a proxy that any cluster of it depends on, whatever the
// service (SIZE-32).
type Shape struct {
	kind         mesh.ProxyKind
	patches      *patch.Set
	preserveCase bool
	certificates clientCertificates
	credential   bool
	files        bool
	families     clusterv3.Cluster_DnsLookupFamily
	v4, v6       bool
	bufferLimit  int64 // of connections to clusters, in bytes; -1: unset
	// dynamicDNS is set on proxies in ALLOW_ANY_DYNAMIC_DNS mode, whose fixed
	// clusters depend on DNS capture.
	dynamicDNS      bool
	dnsCapture      bool
	dnsProxyAddress string
}

// proxyPlace is where a proxy is, as far as endpoints depend on it.
type proxyPlace struct {
	network, cluster, locality, node, view string
	kind                                   mesh.ProxyKind
	v4, v6, noTunnel, ingress, eastWest    bool
	labels                                 string // values of the failover labels
}

// clusterKey is what decides the clusters of one service port. Each scope looks up all its ports, so the large values are handles.
type clusterKey struct {
	shape   unique.Handle[Shape]
	service *mesh.Service
	port    mesh.Port
	rule    *networking.DestinationRule
	from    unique.Handle[result.Ref] // the DestinationRule that the metadata names
	sniDNAT bool
	at      unique.Handle[proxyPlace] // zero unless the clusters carry endpoints
}

// lastHandle avoids hashing a value that equals the previous one.
type lastHandle[T comparable] struct{ handle unique.Handle[T] }

func (l *lastHandle[T]) of(value T) unique.Handle[T] {
	if l.handle == (unique.Handle[T]{}) || l.handle.Value() != value {
		l.handle = unique.Make(value)
	}
	return l.handle
}

// clusterSet is the clusters of one service port: the default one first.
type clusterSet struct {
	resources []result.Resource // without reasons
	edsNames  []string          // per resource; "": its name, or no EDS cluster
	// patched are, per resource, the reasons for what EnvoyFilters change.
	patched [][]result.ReasonID
}

// resourceKey tells the resources of a set with their reasons.
type resourceKey struct {
	set           *clusterSet
	service, rule result.ReasonID
	hasRule       bool
}

// assignmentResourceKey tells the resources of load assignments with their reasons.
type assignmentResourceKey struct {
	assignmentKey
	host    string // empty: the scope has no such service
	because result.ReasonID
}

// withReasons gives the set's resources with the reasons of a scope.
func (b *Builder) withReasons(set *clusterSet, key resourceKey) []*result.Resource {
	m := b.memo
	key.set = set
	if known, ok := m.resources[key]; ok {
		return known
	}
	out := make([]*result.Resource, len(set.resources))
	for i := range set.resources {
		r := set.resources[i]
		if !b.Attribute { // the set can come from the base of a change
			r.Contributions = nil
		}
		r.Because = []result.ReasonID{key.service}
		if key.hasRule {
			r.Because = append(r.Because, key.rule)
		}
		r.Because = append(r.Because, set.patched[i]...)
		out[i] = &r
		if name := set.edsNames[i]; name != "" {
			m.edsNames[&r] = name
		}
	}
	m.resources[key] = out
	return out
}

// ShapeOf is a proxy's shape, given the patches that apply to it.
func (b *Builder) ShapeOf(p *mesh.Proxy, patches *patch.Set) Shape {
	cb := &clusterBuilder{Builder: b, proxy: p}
	if len(patches.Of(networking.EnvoyFilter_CLUSTER)) == 0 {
		patches = nil
	}
	limit := int64(-1)
	if set := cb.bufferLimit(); set != nil {
		limit = int64(set.GetValue())
	}
	return Shape{
		kind: p.Kind, patches: patches, preserveCase: cb.preservesCase(), certificates: cb.certificates(),
		credential: p.Metadata.Raw[CredentialSocket] == "true",
		files:      p.Metadata.Raw[FileSocket] == "true",
		families:   lookupFamily(p.IPs, b.View.Flags.DualStack),
		v4:         p.IPv4, v6: p.IPv6, bufferLimit: limit,
	}
}
