package dataplane

import (
	"net/netip"
	"sync"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/credential"
	"github.com/mesh-audit/mesh-audit/internal/resource/edits"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/netpol"
)

// Network is the data plane of one mesh. It builds indexes and proxy configurations on first use,
// and is not safe for concurrent use.
type Network struct {
	Mesh *mesh.Mesh
	// Analyzer inspects the Envoy configurations of this network.
	Analyzer *calls.Analyzer
	Callouts func() Callouts

	pods         func() *podIndex
	services     func() *serviceIndex
	configs      configCache
	fingerprints fingerprintCache
	registries   map[*mesh.View]*registry
	ztunnels     map[*mesh.View]*ztunnelState
	policies     func() *netpol.Evaluator
	istiods      map[*mesh.View]netpol.Peer
	rejections   rejectionCache
	startup      *startupState
	failovers    map[failoverKey]Failover
	balancers    balancerCache
	replicas     map[*Service][]replicaGroup // see groupRecords
	clusterUses  map[clusterUse]bool         // see Uses
	pickerCalls  map[pickerCall]*Path        // see failedPickerCall

	ztunnelDaemonSets func() []*snapshot.Workload
	secretShares      func() []secretShare
	credentials       *credential.Known // of all clusters

	cluster  string     // empty for the local cluster
	clusters []*Network // in the order of Mesh.Clusters; see clusters.go
	eastWest func() *eastWestIndex

	inventory, meshInventory func() *inventory.Inventory

	anonymousIsUnlabeled bool // see AssumeUnlabeledClients
}

// New returns the data plane of a mesh.
func New(m *mesh.Mesh) *Network { return FromAudit(m, nil) }

// FromAudit is like New, but reuses the proxy configurations of an audit that retained its
// messages. It builds the configuration of any proxy that the audit does not cover.
func FromAudit(m *mesh.Mesh, audit *result.Audit) *Network {
	n := &Network{
		Mesh:       m,
		Analyzer:   calls.NewAnalyzer(),
		balancers:  balancerCache{map[servicePort]*Balancer{}, Balancers{}},
		startup:    newStartupState(),
		failovers:  map[failoverKey]Failover{},
		configs:    newConfigCache(audit),
		registries: map[*mesh.View]*registry{},
		ztunnels:   map[*mesh.View]*ztunnelState{},
		rejections: rejectionCache{byConfig: map[*calls.Proxy]func() []*Rejection{}, risks: map[*mesh.View]Risk{}},
	}
	n.credentials = m.Snapshot.AllCredentials()
	n.clusterUses = map[clusterUse]bool{}
	n.pickerCalls = map[pickerCall]*Path{}
	n.Callouts = sync.OnceValue(func() Callouts { return NewCallouts(m) })
	n.secretShares = sync.OnceValue(func() []secretShare { return findSecretShares(m) })
	return n.addClusters()
}

// ExternalAddress is the address of every host outside the cluster. It is the IPv4 dummy address (RFC 7600),
// because ServiceEntries often use the documentation ranges for their virtual IPs.
var ExternalAddress = netip.AddrFrom4([4]byte{192, 0, 0, 8})

// FirstAddress returns the first valid address or CIDR base in a list, or ExternalAddress.
func FirstAddress(list []string) netip.Addr {
	for _, text := range list {
		if address, err := netip.ParseAddr(text); err == nil {
			return address
		}
		if prefix, err := netip.ParsePrefix(text); err == nil {
			return prefix.Addr()
		}
	}
	return ExternalAddress
}

// ShareCaches makes a new network reuse what another has decoded, listed and checked, because their audits share messages.
// The two networks must then not be used concurrently. Each keeps its own assumptions and results.
// With 4,000 services, sharing the lists saves about 3% of the CPU time of a route's diff.
func (n *Network) ShareCaches(other *Network) {
	n.Analyzer = other.Analyzer
	if edits.NoShortcuts {
		return
	}
	n.configs.messages = other.configs.messages
	n.rejections.checker.ShareWith(&other.rejections.checker)
}
