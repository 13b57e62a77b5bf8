package mesh

import (
	"net/netip"
	"slices"
	"strconv"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	klabels "k8s.io/apimachinery/pkg/labels"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// HBONEPort is the port on which ztunnel, waypoints and sidecars accept HBONE tunnels.
const HBONEPort = 15008

const (
	useWaypointLabel         = "istio.io/use-waypoint"
	canaryWaypointLabel      = "istio.io/use-waypoint-canary"
	canaryWeightAnnotation   = "istio.io/use-waypoint-canary-weight"
	ingressUseWaypointLabel  = "istio.io/ingress-use-waypoint"
	waypointForLabel         = "istio.io/waypoint-for"
	waypointPodLabel         = "gateway.networking.k8s.io/gateway-name"
	inboundBindingAnnotation = "ambient.istio.io/waypoint-inbound-binding"
)

// Waypoint is a Gateway that services and workloads can bind to. istiod accepts a Gateway of any class
// (WP-1; Istio pilot/pkg/serviceregistry/ambient/waypoints.go).
type Waypoint struct {
	*snapshot.Meta
	Host            string          // from the Gateway's status; empty if the status has only an IP address
	IP              netip.Addr      // set only if Host is empty
	TrafficType     string          // service, workload, all or none
	ServiceAccounts []string        // one entry for each pod, sorted
	InboundBinding  *InboundBinding // set if ztunnel terminates HBONE in front of the waypoint

	network    string // of its cluster; an IP address is unique only within that network
	spec       *gatewayv1.GatewaySpec
	namespaces klabels.Selector // the namespaces that may bind to it; nil: only its own
}

// InboundBinding is the value of the annotation ambient.istio.io/waypoint-inbound-binding.
type InboundBinding struct {
	ProxyProtocol bool
	Port          uint32 // 0: the original port
}

// WaypointProblem is the reason why istiod ignores a waypoint label.
type WaypointProblem uint8

// The problems. The zero value means that there is none.
const (
	WaypointNotFound        WaypointProblem = iota + 1
	WaypointNotReady                        // the Gateway has no address in its status
	WaypointNamespaceDenied                 // by the listener's allowedRoutes
	WaypointWrongType                       // by istio.io/waypoint-for
	WaypointNotVisible                      // serviceEntryVisibility confines the ServiceEntry to its namespace
	CanaryIsPrimary
	CanaryInvalidWeight
)

// WaypointBinding is the result of the waypoint labels of a service or workload. It is zero if none applies.
type WaypointBinding struct {
	Waypoint   *Waypoint      // nil if traffic does not use a waypoint
	DeclaredBy *snapshot.Meta // the object or Namespace with the istio.io/use-waypoint label
	Requested  result.Ref     // the Gateway that the label names
	Problem    WaypointProblem

	Ingress         bool // istio.io/ingress-use-waypoint
	Canary          *Waypoint
	CanaryWeight    uint32 // percent
	CanaryRequested result.Ref
	CanaryProblem   WaypointProblem
}

// newWaypoint reads a Gateway. The labels and annotations of its GatewayClass are defaults.
func newWaypoint(gateway *snapshot.Routing, spec *gatewayv1.GatewaySpec, class snapshot.Meta) *Waypoint {
	w := &Waypoint{Meta: &gateway.Meta, TrafficType: "service", Host: gateway.Address, spec: spec}
	if ip, err := netip.ParseAddr(gateway.Address); err == nil {
		w.Host, w.IP = "", ip
	}
	if value, found := firstValue(waypointForLabel, gateway.Labels, class.Labels); found {
		w.TrafficType = value
	}
	binding, _ := firstValue(inboundBindingAnnotation, gateway.Annotations, class.Annotations)
	if protocol, port, _ := strings.Cut(binding, "/"); (protocol == "NONE" || protocol == "PROXY") && !strings.Contains(port, "/") {
		number, _ := strconv.ParseUint(port, 10, 32) // istiod also ignores the error
		w.InboundBinding = &InboundBinding{ProxyProtocol: protocol == "PROXY", Port: uint32(number)}
	}
	i := slices.IndexFunc(spec.Listeners, w.InboundBinding.selects)
	if i < 0 {
		i = slices.IndexFunc(spec.Listeners, func(l gatewayv1.Listener) bool { return l.Protocol == "HBONE" && l.Port == HBONEPort })
	}
	if i >= 0 {
		w.namespaces = allowedNamespaces(spec.Listeners[i].AllowedRoutes)
	}
	return w
}

func (b *InboundBinding) selects(l gatewayv1.Listener) bool {
	return b != nil && (b.Port == uint32(l.Port) || b.Port == 0 && b.ProxyProtocol && l.Protocol == "istio.io/PROXY")
}

func allowedNamespaces(routes *gatewayv1.AllowedRoutes) klabels.Selector {
	if routes == nil || routes.Namespaces == nil || routes.Namespaces.From == nil {
		return nil
	}
	switch *routes.Namespaces.From {
	case gatewayv1.NamespacesFromAll:
		return klabels.Everything()
	case gatewayv1.NamespacesFromSelector:
		if selector, err := metav1.LabelSelectorAsSelector(routes.Namespaces.Selector); err == nil {
			return selector
		}
		return klabels.Nothing()
	default:
		return nil
	}
}

func firstValue(key string, own, inherited map[string]string) (string, bool) {
	if value, found := own[key]; found {
		return value, true
	}
	value, found := inherited[key]
	return value, found
}

func (w *Waypoint) ready() bool { return w.Host != "" || w.IP.IsValid() }

// ServiceWaypoint returns the waypoint for traffic to a service's address (WP-2, WP-4). Of several services
// with one host name and namespace, the Kubernetes Service decides, or else the oldest ServiceEntry.
func (v *View) ServiceWaypoint(s *Service) WaypointBinding {
	if v.Ambient == nil || s == nil {
		return WaypointBinding{}
	}
	return v.Ambient.bindings[HostNamespace{s.Host, s.Namespace}]
}

// WorkloadWaypoint returns the waypoint for traffic to the address of a Pod or WorkloadEntry (WP-3).
func (v *View) WorkloadWaypoint(workload *snapshot.Meta) WaypointBinding {
	if v.Ambient == nil || v.WaypointRunBy(workload) != nil {
		return WaypointBinding{}
	}
	binding := v.bindWaypoint(workload, "workload")
	if binding.Problem == WaypointWrongType && binding.DeclaredBy != workload {
		return WaypointBinding{} // a namespace's waypoint usually handles services only
	}
	return binding
}

// WaypointRunBy returns the waypoint of which a workload is an instance, or nil.
func (v *View) WaypointRunBy(workload *snapshot.Meta) *Waypoint {
	if name := workload.Labels[waypointPodLabel]; name != "" && v.Ambient != nil {
		if w := v.Ambient.gateways[podKey{workload.Namespace, name}]; w != nil && w.ready() {
			return w
		}
	}
	return nil
}

func (v *View) bindWaypoint(object *snapshot.Meta, trafficType string) WaypointBinding {
	b := WaypointBinding{DeclaredBy: object}
	name, found := object.Labels[useWaypointLabel]
	if ns := v.Namespaces[object.Namespace]; !found && ns != nil {
		b.DeclaredBy = &ns.Meta
		name, found = ns.Labels[useWaypointLabel]
	}
	if !found || name == "none" {
		return WaypointBinding{}
	}
	b.Waypoint, b.Requested, b.Problem = v.resolveWaypoint(b.DeclaredBy.Labels, useWaypointLabel, object.Namespace, trafficType)
	return b
}

// resolveWaypoint finds the Gateway that the label key names, for an object in the given namespace.
func (v *View) resolveWaypoint(labels map[string]string, key, namespace, trafficType string) (*Waypoint, result.Ref, WaypointProblem) {
	ref := result.Ref{Kind: snapshot.GatewayKind, Namespace: namespace, Name: labels[key]}
	if other, found := labels[key+"-namespace"]; found {
		ref.Namespace = other
	}
	switch w := v.Ambient.gateways[podKey{ref.Namespace, ref.Name}]; {
	case w == nil:
		return nil, ref, WaypointNotFound
	case !w.ready():
		return nil, w.Ref(), WaypointNotReady
	case w.namespaces == nil && w.Namespace != namespace,
		w.namespaces != nil && !w.namespaces.Matches(klabels.Set(v.namespaceLabels(namespace))):
		return nil, w.Ref(), WaypointNamespaceDenied
	case w.TrafficType != trafficType && w.TrafficType != "all":
		return nil, w.Ref(), WaypointWrongType
	default:
		return w, w.Ref(), 0
	}
}

func (v *View) bindService(s *Service, object *snapshot.Meta) WaypointBinding {
	if managedAsWaypoint(object.Labels) {
		return WaypointBinding{}
	}
	b := v.bindWaypoint(object, "service")
	if s.isHiddenFrom(b.Waypoint) {
		b.Waypoint, b.Problem = nil, WaypointNotVisible
	}
	if b.Waypoint == nil {
		return b
	}
	var inherited map[string]string
	if v.Behaviours.Ambient.NamespaceIngressLabel {
		inherited = v.namespaceLabels(s.Namespace)
	}
	ingress, _ := firstValue(ingressUseWaypointLabel, object.Labels, inherited)
	b.Ingress = isTrue(ingress)
	if v.Behaviours.Ambient.CanaryWaypoints {
		v.bindCanary(&b, object)
	}
	if v.Behaviours.Ambient.canaryVisibility && s.isHiddenFrom(b.Canary) {
		b.Canary = nil
		b.CanaryWeight = 0
		b.CanaryProblem = WaypointNotVisible
	}
	return b
}

// isHiddenFrom reports whether serviceEntryVisibility keeps a service from a waypoint, which can be nil.
func (s *Service) isHiddenFrom(w *Waypoint) bool {
	return w != nil && s.Visibility == NamespaceOnly && w.Namespace != s.Namespace
}

// bindCanary reads the canary labels. They are inherited from the namespace only if the primary waypoint is.
func (v *View) bindCanary(b *WaypointBinding, object *snapshot.Meta) {
	labels := object.Labels
	if _, found := labels[canaryWaypointLabel]; !found {
		labels = b.DeclaredBy.Labels
	}
	if name := labels[canaryWaypointLabel]; name == "" || name == "none" {
		return
	}
	var canary *Waypoint
	canary, b.CanaryRequested, b.CanaryProblem = v.resolveWaypoint(labels, canaryWaypointLabel, object.Namespace, "service")
	text, hasWeight := firstValue(canaryWeightAnnotation, object.Annotations, b.DeclaredBy.Annotations)
	switch weight, err := strconv.Atoi(text); {
	case canary == b.Waypoint:
		b.CanaryProblem = CanaryIsPrimary
	case hasWeight && (err != nil || weight < 0 || weight > 100):
		b.CanaryProblem = CanaryInvalidWeight
	case canary != nil:
		b.Canary, b.CanaryWeight = canary, uint32(weight)
	}
}

func managedAsWaypoint(labels map[string]string) bool {
	controller := labels[managedGatewayLabel]
	return controller == waypointController || controller == eastWestController
}
