package edits

// Kept is a set of things that an edit leaves unchanged.
type Kept uint8

// The things that an edit can leave unchanged.
const (
	Clusters        Kept = 1 << iota // of each scope that keeps its services
	Routes                           // of sidecars, except for the hosts of an edited route
	Inbound                          // the inbound configuration
	InboundCache                     // the inbound or outbound listener for each cache key
	OtherNamespaces                  // their proxies' configuration, unless the edit is in the root namespace
	OwnNamespace                     // its proxies' configuration
	Topology                         // all that a request meets, other than Envoy's configuration and the server's mTLS mode

	ByRoute = Topology | Clusters | Routes | Inbound | InboundCache
)

// KeptBy is indexed by the kind of the edited resource. A kind without a row can affect everything.
// OtherNamespaces follows Istio's pilot/pkg/model/{sidecar,authorization,authentication,telemetry}.go.
var KeptBy = map[string]Kept{
	"VirtualService":        ByRoute,
	"HTTPRoute":             ByRoute,
	"GRPCRoute":             ByRoute,
	"DestinationRule":       Topology | InboundCache,
	"PeerAuthentication":    Topology | Routes | InboundCache,
	"AuthorizationPolicy":   Topology | Clusters | Routes | OtherNamespaces,
	"RequestAuthentication": Topology | Routes | OtherNamespaces,
	"Sidecar":               InboundCache | OtherNamespaces,
	"Telemetry":             OtherNamespaces,
	"NetworkPolicy":         OwnNamespace | OtherNamespaces,
	"PodMonitor":            OwnNamespace | OtherNamespaces,
	"ServiceMonitor":        OwnNamespace | OtherNamespaces,
}

// Has reports whether the set contains all of the given things.
func (k Kept) Has(things Kept) bool { return k&things == things }
