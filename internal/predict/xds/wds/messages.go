package wds

import (
	"net/netip"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// The field names and enum values in this file are those of Istio's pkg/workloadapi. The protos are in the module
// istio.io/istio, which the plugin does not import.

// Service is an istio.workload.Service.
type Service struct {
	Name, Namespace, Hostname string
	Network                   string // of the addresses
	Addresses                 []netip.Prefix
	Ports                     []Port
	SubjectAltNames           []string
	Waypoint                  *GatewayAddress
	WeightedWaypoints         []WeightedWaypoint
	LoadBalancing             LoadBalancing
	IPFamilies                IPFamilies
	Canonical                 bool // preferred among the services with this host name
	IngressUseWaypoint        bool
	NamespaceOnly             bool // visibility NAMESPACE

	// The remaining fields are not sent.
	Source    *snapshot.Meta
	Model     *mesh.Service
	Endpoints []*Workload // healthy or not, by UID
	Global    bool        // other clusters supply endpoints
	// UnreachableNetworks have workloads of a global Service, but no gateway.
	UnreachableNetworks []string

	name   string
	merged []NetworkAddress // replaces Addresses if several clusters define the Service
}

// Port maps a service port to a target port.
type Port struct {
	ServicePort uint32
	TargetPort  uint32 // 0 in a Service whose target port is a name
	AppProtocol uint8
}

// IPFamilies are the address families of a Kubernetes Service. Zero means automatic.
type IPFamilies uint8

// The address families.
const (
	IPv4Only IPFamilies = iota + 1
	IPv6Only
	DualStack
)

// LoadBalancing restricts or orders a service's endpoints.
type LoadBalancing struct {
	RoutingPreference []uint32 // locality scopes
	Mode              Mode
	AllowUnhealthy    bool // health policy ALLOW_ALL
}

// Mode is a load balancing mode. Zero means that all endpoints are equal.
type Mode uint8

// The load balancing modes.
const (
	Strict Mode = iota + 1
	Failover
	Passthrough
)

// GatewayAddress locates a waypoint by host name or by IP address. Its port is always mesh.HBONEPort.
type GatewayAddress struct {
	Namespace, Hostname string
	Network             string
	Address             netip.Addr
	Gateway             *mesh.Waypoint // not sent
}

// WeightedWaypoint is a primary or canary waypoint with its percentage of connections.
type WeightedWaypoint struct {
	Destination *GatewayAddress
	Weight      uint32
}

// Workload is an istio.workload.Workload.
type Workload struct {
	UID, Name string
	Addresses []netip.Addr
	Hostname  string // resolved by DNS if there are no addresses
	Node      string
	Locality  *Locality
	Unhealthy bool
	*Template

	// The remaining fields are not sent.
	Source *snapshot.Meta
	Pod    *snapshot.Pod // nil for other kinds of workload
}

// Serves reports whether the workload is an endpoint of a host.
func (w *Workload) Serves(host string) bool {
	return slices.ContainsFunc(w.Services, func(s ServicePorts) bool { return s.Service.Hostname == host })
}

// Template has the fields of a Workload that the replicas of a Deployment share.
type Template struct {
	Namespace, Network, ClusterID    string
	TrustDomain                      string // empty for cluster.local
	ServiceAccount                   string
	WorkloadName                     string // empty for an address in an EndpointSlice
	WorkloadType                     uint32
	CanonicalName, CanonicalRevision string
	HBONE                            bool // tunnel_protocol
	NativeTunnel                     bool // the workload terminates HBONE itself, as a sidecar does
	HostNetwork                      bool
	Capacity                         uint32
	Waypoint                         *GatewayAddress
	NetworkGateway                   *mesh.AmbientGateway // set if the workload represents the endpoints of another network
	ApplicationTunnel                *mesh.InboundBinding
	Services                         []ServicePorts // by resource name
	AuthorizationPolicies            []string       // resource names
}

// ServicePorts are the ports on which a workload serves one service.
type ServicePorts struct {
	Service *Service
	Ports   []Port
}

// Locality is the location of a workload.
type Locality struct{ Region, Zone, Subzone string }

// Authorization is an istio.security.Authorization. It matches a connection if any group does.
type Authorization struct {
	Name, Namespace string
	Scope           Scope
	Deny            bool // the action; otherwise ALLOW
	Groups          []Group
	DryRun          bool

	// The remaining fields are not sent.
	Source      *snapshot.Meta // an AuthorizationPolicy, PeerAuthentication or Gateway; nil for the shared STRICT policy
	RuleIndexes []int          // for each group of an AuthorizationPolicy, its index in spec.rules
	HTTPFields  []RuleField    // the fields that ztunnel cannot evaluate

	TrustDomainFields []RuleField // the trust domains that ztunnel cannot enforce as written
	MatchesEmpty      bool        // an entry without conditions matches every connection; otherwise none
}

// RuleField is a field in a rule of an AuthorizationPolicy.
type RuleField struct {
	Rule int    // index in spec.rules
	Name string // "methods", or the key of a condition
}

// Scope selects the workloads to which an Authorization applies.
type Scope uint8

// The scopes.
const (
	Global Scope = iota
	Namespace
	WorkloadSelector // the workloads that list it
)

// Group matches if all its clauses do.
type Group []Rules

// Rules is a clause. It matches if any entry does.
type Rules []Match

// Match is a conjunction of conditions. For an empty one, see Authorization.MatchesEmpty.
type Match struct {
	Namespaces, NotNamespaces             []StringMatch
	Principals, NotPrincipals             []StringMatch
	ServiceAccounts, NotServiceAccounts   []ServiceAccountMatch
	SourceIPs, NotSourceIPs               []netip.Prefix
	DestinationIPs, NotDestinationIPs     []netip.Prefix
	DestinationPorts, NotDestinationPorts []uint32
}

// StringMatch matches a namespace or a principal.
type StringMatch struct {
	Type  MatchType
	Value string
}

// MatchType is the field number of a StringMatch's value.
type MatchType uint8

// The match types.
const (
	Exact MatchType = iota + 1
	Prefix
	Suffix
	Presence
)

// ServiceAccountMatch matches a client's service account.
type ServiceAccountMatch struct{ Namespace, ServiceAccount string }

// ResourceName returns "namespace/hostname".
func (s *Service) ResourceName() string { return s.name }

// ResourceName returns the UID.
func (w *Workload) ResourceName() string { return w.UID }

// ResourceName returns "namespace/name".
func (a *Authorization) ResourceName() string { return a.Namespace + "/" + a.Name }
