// Package gatewayapi converts Gateway API and Ingress resources to Istio Gateways, VirtualServices and
// DestinationRules, as istiod does (pilot/pkg/config/kube/gateway, gatewaycommon and ingress). Later stages
// treat the results like any other Istio resource.
package gatewayapi

import (
	"cmp"
	"math"
	"slices"
	"strings"

	networking "istio.io/api/networking/v1alpha3"
	corev1 "k8s.io/api/core/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// Input is what istiod makes it of.
type Input struct {
	Objects    []*snapshot.Routing // those that this istiod reads, whatever their revision
	Namespaces map[string]*snapshot.Namespace
	Service    func(namespace, name string) *snapshot.Config[*corev1.ServiceSpec] // nil: there is none
	Entry      func(namespace, name string) *snapshot.ServiceEntry                // nil: there is none
	CRDs       map[string]snapshot.CRD                                            // by kind; nil: each is taken to be as istiod wants it
	Only       string                                                             // namespace, where no other one was read; empty: all were
	Revision   string
	Domain     string // "cluster.local"
	Flags      Flags
	Ingress    IngressSettings
	Behaviours Behaviours

	InvalidCABundles []snapshot.InvalidCABundle
	// Pool looks up an InferencePool that has no Service. If it is nil, each such pool is unknown.
	Pool func(namespace, name string) PoolPresence
}

// Flags are the variables of istiod that the translation obeys.
type Flags struct {
	Enabled      bool   // PILOT_ENABLE_GATEWAY_API
	Alpha        bool   // PILOT_ENABLE_ALPHA_GATEWAY_API
	Manual       bool   // ENABLE_GATEWAY_API_MANUAL_DEPLOYMENT
	Inference    bool   // ENABLE_GATEWAY_API_INFERENCE_EXTENSION is or might be true
	XBackends    bool   // istiod reads XBackends, or might (REG-26)
	EastWest     bool   // the proxies of the class istio-east-west are predicted (AMC-11)
	Controller   string // PILOT_GATEWAY_API_CONTROLLER_NAME
	DefaultClass string // PILOT_GATEWAY_API_DEFAULT_GATEWAYCLASS_NAME

	VerifiesHostname bool // ENABLE_GATEWAY_API_TLS_HOSTNAME_VALIDATION
}

// Behaviours are the differences between Istio versions that no flag controls.
type Behaviours struct {
	StableGateways     bool // GWA-14: GatewayClasses, Gateways and HTTPRoutes are read at v1, not at v1beta1
	ListenerConflicts  bool // GWA-20: of listeners in conflict the first is kept
	ListenerSets       bool // GWA-13: ListenerSets are read; before, only the experimental kind XListenerSet
	StableTLS          bool // GWA-13: TLSRoutes and TLS listeners need no alpha flag
	StableTCP          bool // GWA-13: TCPRoutes and TCP listeners need no alpha flag
	StableBackendTLS   bool // GWA-13: BackendTLSPolicies are read without the alpha flag
	TildeNames         bool // GWA-22: "~" between the parts of made Gateways' names, not "-"
	MergedKinds        bool // GWA-41: HTTPRoutes and GRPCRoutes of one host are one VirtualService
	HeaderValues       bool // GWA-36: a header value that HTTP does not allow drops the route
	CORS               bool // GWA-36: the CORS filter is known
	CORSWildcards      bool // GWA-36: CORS origins can have wildcards, and the proxy responds to preflight requests from other origins
	LenientMirrors     bool // GWA-37: a bad mirror is left out of an HTTPRoute alone
	EmptyBackends404   bool // GWA-37: a rule without backendRefs answers 404
	Retries            bool // GWA-39: retry is read
	SNIWithinListener  bool // GWA-40: the server names of a TLSRoute are cut to the listener's
	TerminatedTLSRoute bool // GWA-40: a TLSRoute binds to a listener that terminates TLS
	JointConversion    bool // GWA-41: HTTPRoutes and GRPCRoutes of one host are converted together
	WaypointOwners     bool // GWA-44: a Service whose waypoint is another controller's is no parent
	PolicySections     bool // GWA-49: sectionName and ServiceEntries in BackendTLSPolicies
	AlphaListeners     bool // GWA-13: a listener is not opened if its kind of route needs the alpha flag
	TerminateModeWins  bool // GWA-24: the option tls-terminate-mode overrides the mode that client validation sets
	InsecureFallback   bool // GWA-24: the validation mode AllowInsecureFallback is read
	AlphaInference     bool // FLAG-21: InferencePools are in inference.networking.x-k8s.io
	StableInference    bool // FLAG-21: InferencePools are in inference.networking.k8s.io
	PoolPorts          bool // GWA-53: a pool's Service has HTTP ports, and the first one's cluster has the endpoints of all
	PoolAppProtocol    bool // GWA-53: those ports have the pool's appProtocol
	MergedPickers      bool // GWA-54: every route of a host keeps its pickers; before, only the oldest did
	PoolServedEndpoint bool // GWA-55: the load balancer reports the endpoint that served a request
	PickerAuthority    bool // GWA-55: requests to an endpoint picker have its host name as the authority
	SortedListenerSets bool // GWA-30: the listeners of ListenerSets become Service ports in order of their names
	XBackends          bool // REG-26: XBackends are read with the alpha flag

	BackendPickers bool // GWA-54: each pool of a rule has its own picker; before, the rule had that of its last backend
}

// Output is what istiod has instead. All are in no particular order.
type Output struct {
	Gateways         []snapshot.Config[*networking.Gateway]
	VirtualServices  []VirtualService
	DestinationRules []snapshot.Config[*networking.DestinationRule]
	Gaps             []result.Gap
	Idle             []result.Idle
	PoolGateways     []string // "namespace/name" of the parents of routes to InferencePools
}

// VirtualService is one that routes, or Ingresses, were made into.
type VirtualService struct {
	snapshot.Config[*networking.VirtualService]
	Origins []Origin // of each route: all are http, or tcp, or tls routes
}

// Translate returns what istiod makes of the objects.
func Translate(in *Input) *Output {
	t := &translation{Input: in, grants: map[grant]bool{}, listeners: map[owner][]*listener{}, merged: map[string][]*httpPart{}, told: map[result.Idle]bool{}}
	if in.Flags.Enabled {
		t.dropUnreadKinds()
		t.readGrants()
		t.gateways()
		t.httpRoutes()
		t.tcpRoutes()
		t.tlsRoutes()
		t.backendTLS()
	}
	t.ingresses()
	t.tellShadowed()
	return &t.out
}

type translation struct {
	*Input
	out       Output
	classes   map[string]string // controllers by name, once asked for
	grants    map[grant]bool
	listeners map[owner][]*listener  // by what routes name as parent
	merged    map[string][]*httpPart // by Gateway, or namespace and port, and host
	told      map[result.Idle]bool
}

// owner is an object that routes can have as parent.
type owner struct{ kind, namespace, name string }

func (o owner) ref() result.Ref {
	return result.Ref{Kind: o.kind, Namespace: o.namespace, Name: o.name}
}

func (o owner) String() string {
	if o.namespace == "" {
		return o.kind + " " + o.name
	}
	return o.kind + " " + o.namespace + "/" + o.name
}

// object is a routing object with its spec.
type object[S any] struct {
	*snapshot.Meta
	spec S
}

// of lists the objects of a kind that this istiod reads, by namespace and name
// (GWA-15: a tag of the revision does not count).
func of[S any](t *translation) []object[S] {
	var out []object[S]
	for _, o := range t.Objects {
		if spec, ok := o.Spec.(S); ok && t.inRevision(o.Meta.Labels) {
			out = append(out, object[S]{&o.Meta, spec})
		}
	}
	return out
}

// unread reports that nothing is known of a namespace.
func (t *translation) unread(namespace string) bool { return t.Only != "" && namespace != t.Only }

func (t *translation) inRevision(labels map[string]string) bool {
	revision, labelled := labels["istio.io/rev"]
	return !labelled || revision == t.Revision
}

// byAge is the order in which routes and policies count: the oldest first, then
// by namespace and name.
func byAge(a, b *snapshot.Meta) int {
	return cmp.Or(cmp.Compare(a.Created, b.Created), strings.Compare(a.Namespace, b.Namespace), strings.Compare(a.Name, b.Name))
}

func sortByAge[S any](list []object[S]) []object[S] {
	slices.SortStableFunc(list, func(a, b object[S]) int { return byAge(a.Meta, b.Meta) })
	return list
}

// Annotations by which the generator knows what was made, and of what.
const (
	annotations     = "internal.istio.io/"
	parentsKey      = annotations + "parents"
	semanticsKey    = annotations + "route-semantics"
	gatewayKey      = annotations + "gateway-semantics"
	serviceKey      = annotations + "gateway-service"
	accountKey      = annotations + "service-account-name"
	parentSpaceKey  = annotations + "parent-namespace"
	madeOfGateways  = "istio-autogenerated-k8s-gateway"
	madeOfIngresses = "istio-autogenerated-k8s-ingress"
)

// oldest is the creation time of what istiod gives none: before all that people made,
// also where files do not say when that was, and a comparison assumes a negative time.
const oldest = math.MinInt32

// meshGateway is the gateway name of sidecars.
const meshGateway = "mesh"

// fullName is a Service's host name.
func (t *translation) fullName(name, namespace string) string {
	return name + "." + namespace + ".svc." + t.Domain
}

// or is what a pointer leads to; nil: the default.
func or[T any](p *T, def T) T {
	if p == nil {
		return def
	}
	return *p
}
