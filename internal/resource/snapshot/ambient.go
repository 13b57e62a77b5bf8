package snapshot

import (
	"cmp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/imageref"
)

const (
	// DataplaneModeLabel adds a namespace or pod to ambient mode with the value "ambient".
	DataplaneModeLabel = "istio.io/dataplane-mode"
	// RedirectionAnnotation is "enabled" on the pods whose traffic Istio's CNI plugin redirects to ztunnel.
	RedirectionAnnotation = "ambient.istio.io/redirection"
	// WaypointClass is the GatewayClass of Istio's waypoints.
	WaypointClass = "istio-waypoint"
	// EastWestClass is the GatewayClass of the east-west gateways of ambient mode.
	EastWestClass = "istio-east-west"
	// RemoteGatewayClass is the GatewayClass of the Gateways that only declare another network's gateway.
	RemoteGatewayClass = "istio-remote"
)

// DeployedName returns the name of the Service that istiod deploys for a waypoint or an ambient east-west gateway.
func DeployedName(gateway *Meta) string {
	return cmp.Or(gateway.Annotations["gateway.istio.io/name-override"], gateway.Name)
}

// RequestsAmbient reports whether the labels of a namespace and pod match the CNI plugin's default selectors (WP-16).
func RequestsAmbient(namespace, pod map[string]string) bool {
	return pod[DataplaneModeLabel] == "ambient" || namespace[DataplaneModeLabel] == "ambient" && pod[DataplaneModeLabel] != "none"
}

// IsWaypoint reports whether r is a Gateway of the class WaypointClass.
func (r *Routing) IsWaypoint() bool {
	spec, ok := r.Spec.(*gatewayv1.GatewaySpec)
	return ok && spec.GatewayClassName == WaypointClass
}

// IsAmbientGateway reports whether r is a Gateway of the class EastWestClass.
func (r *Routing) IsAmbientGateway() bool {
	spec, ok := r.Spec.(*gatewayv1.GatewaySpec)
	return ok && spec.GatewayClassName == EastWestClass
}

// IsRemoteGateway reports whether r is a Gateway of the class RemoteGatewayClass.
func (r *Routing) IsRemoteGateway() bool {
	spec, ok := r.Spec.(*gatewayv1.GatewaySpec)
	return ok && spec.GatewayClassName == RemoteGatewayClass
}

// UsesAmbient reports whether the snapshot has a waypoint, or a namespace or pod in ambient mode.
func (s *Snapshot) UsesAmbient() bool {
	for i := range s.Pods {
		if p := &s.Pods[i]; RequestsAmbient(nil, p.Labels) || p.Annotations[RedirectionAnnotation] == "enabled" {
			return true
		}
	}
	return slices.ContainsFunc(s.Namespaces, func(n Namespace) bool { return RequestsAmbient(n.Labels, nil) }) ||
		slices.ContainsFunc(s.Routing, func(r Routing) bool { return r.IsWaypoint() })
}

// ClusterDomain returns the DNS suffix of Services, according to the first istiod.
func (s *Snapshot) ClusterDomain() string {
	if len(s.Istiods) == 0 {
		return ClusterDomainOf(nil)
	}
	return ClusterDomainOf(s.Istiods[0].Args)
}

// ClusterDomainOf returns the DNS suffix of Services that istiod's arguments specify.
func ClusterDomainOf(args []string) string {
	for i, arg := range args {
		if domain, found := strings.CutPrefix(arg, "--domain="); found {
			return domain
		}
		if arg == "--domain" && i+1 < len(args) {
			return args[i+1]
		}
	}
	return "cluster.local"
}

// ProxyArgs returns the arguments that show a proxy container's role. The ztunnel image needs none (ztunnel src/main.rs).
// Vendors extend its name, as in ztunnel-fips.
func ProxyArgs(image string, args []string) []string {
	if len(args) <= 1 && strings.Contains(imageref.Name(image), result.Ztunnel) {
		return []string{"proxy", result.Ztunnel}
	}
	return args
}

// ztunnelAddresses returns the variables with which a ztunnel container finds istiod. It returns nil for other proxies.
func ztunnelAddresses(c *corev1.Container) []corev1.EnvVar {
	if !slices.Contains(ProxyArgs(c.Image, c.Args), result.Ztunnel) {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(c.Env), func(e corev1.EnvVar) bool { return e.Name != "XDS_ADDRESS" && e.Name != "CA_ADDRESS" })
}
