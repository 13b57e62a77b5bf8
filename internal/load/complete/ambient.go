package complete

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	meshconfig "istio.io/api/mesh/v1alpha1"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/model/injection"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

const (
	ambientVariable    = "PILOT_ENABLE_AMBIENT"
	hboneVariable      = "ISTIO_META_ENABLE_HBONE"
	useWaypoint        = "istio.io/use-waypoint"
	waypointController = "istio.io/mesh-controller"
)

// UsesAmbient reports whether manifests have a waypoint, or a namespace or workload in ambient mode.
func UsesAmbient(r *load.Result) bool {
	return slices.ContainsFunc(r.Objects, func(o load.Object) bool {
		switch obj := o.Obj.(type) {
		case *corev1.Namespace:
			return snapshot.RequestsAmbient(obj.Labels, nil)
		case *gatewayv1.Gateway:
			return obj.Spec.GatewayClassName == snapshot.WaypointClass
		case *corev1.Pod:
			return snapshot.RequestsAmbient(nil, obj.Labels) || obj.Annotations[snapshot.RedirectionAnnotation] == "enabled"
		}
		t := effect.PodTemplate(o.Obj)
		return t != nil && snapshot.RequestsAmbient(nil, t.Labels)
	})
}

// readAmbient decides whether any istiod has ambient mode enabled. Without an istiod, manifests that use
// ambient mode imply the ambient profile (AMB-7, AMB-9).
func (f *meshFacts) readAmbient(r *load.Result, o snapshot.Overrides) {
	installed := false
	f.domain, f.cni = snapshot.ClusterDomainOf(nil), readCNI(r)
	for _, obj := range r.Objects {
		if d, ok := obj.Obj.(*appsv1.Deployment); ok && snapshot.DiscoveryContainer(d) != nil {
			pilot := snapshot.DiscoveryContainer(d)
			enabled, _ := strconv.ParseBool(environment(pilot)[ambientVariable]) // istiod treats an invalid value as false
			multiNetwork, _ := strconv.ParseBool(environment(pilot)[multiNetworkVariable])
			f.multiNetwork = f.multiNetwork || multiNetwork
			installed, f.ambient, f.domain = true, f.ambient || enabled, snapshot.ClusterDomainOf(pilot.Args)
		}
	}
	if enabled, err := strconv.ParseBool(o.Env[ambientVariable]); err == nil {
		f.ambient = enabled
	} else if !installed {
		f.ambient = UsesAmbient(r)
	}
	if enabled, err := strconv.ParseBool(o.Env[multiNetworkVariable]); err == nil {
		f.multiNetwork = enabled
	}
	f.multiNetwork = f.multiNetwork && f.ambient
	if f.ambient && !installed {
		f.defaults = &meshconfig.ProxyConfig{ProxyMetadata: map[string]string{hboneVariable: "true"}}
	}
}

// WaypointsIn returns the names of a namespace's waypoint Gateways.
func WaypointsIn(namespace string, r *load.Result) (names []string) {
	for _, o := range r.Objects {
		if g, ok := o.Obj.(*gatewayv1.Gateway); ok && g.Namespace == namespace && g.Spec.GatewayClassName == snapshot.WaypointClass {
			names = append(names, g.Name)
		}
	}
	return names
}

// NamespaceWaypoint returns the waypoint that a missing Namespace presumably names: the only one that no object in r names.
// It returns "" if there is no such waypoint.
func NamespaceWaypoint(namespace string, r *load.Result) string {
	unnamed := slices.DeleteFunc(WaypointsIn(namespace, r), func(name string) bool {
		return slices.ContainsFunc(r.Objects, func(o load.Object) bool {
			m, ok := o.Obj.(metav1.Object)
			return ok && m.GetLabels()[useWaypoint] == name && cmp.Or(m.GetLabels()[useWaypoint+"-namespace"], m.GetNamespace()) == namespace
		})
	})
	if len(unnamed) != 1 {
		return ""
	}
	return unnamed[0]
}

// assumeAmbient labels namespaces whose manifests are missing. Without these labels, changes to the namespace's policies
// would appear to have no effect.
func (c *completer) assumeAmbient(in *Injection) {
	for _, name := range in.Ambient {
		ns := c.namespace[name]
		if ns == nil || tells(ns.Labels) || ns.Annotations[AssumedAnnotation] == "" {
			continue
		}
		waypoint, decided := in.Waypoints[name]
		if !decided {
			waypoint = NamespaceWaypoint(name, c.read)
		}
		assumed := labels.Set{labelAmbient: "ambient"}
		if waypoint != "" {
			assumed[useWaypoint] = waypoint
		}
		ns.Labels = labels.Merge(ns.Labels, assumed)
		c.read.Gaps = append(c.read.Gaps, result.Gap{
			Kind: result.Assumed, Object: result.Ref{Kind: "Namespace", Name: name}, Counted: true,
			Text: "the Namespace is not in the input, so it is assumed to have the labels " + assumed.String() +
				". If that is wrong, add its manifest or use --inject",
		})
	}
}

// enroll annotates a new pod as Istio's CNI plugin does. A sidecar takes precedence over ambient labels (WP-16).
func (c *completer) enroll(pod *corev1.Pod) {
	ns := c.namespace[pod.Namespace]
	if ns == nil || pod.Spec.HostNetwork || hasProxy(pod) {
		return
	}
	if obstacle := c.mesh.ambientObstacle(ns, pod.Labels); obstacle != "" {
		if snapshot.RequestsAmbient(ns.Labels, pod.Labels) && !slices.Contains(c.ambientIgnored, ns.Name) {
			c.ambientIgnored = append(c.ambientIgnored, ns.Name)
			c.read.Gaps = append(c.read.Gaps, result.Gap{
				Kind: result.Assumed, Object: result.Ref{Kind: "Namespace", Name: ns.Name}, Counted: true,
				Text: "the label " + labelAmbient + "=ambient is ignored, because " + obstacle,
			})
		}
		return
	}
	if c.mesh.cni.withoutDNS && pod.Annotations[snapshot.DNSCaptureAnnotation] == "" {
		metav1.SetMetaDataAnnotation(&pod.ObjectMeta, snapshot.DNSCaptureAnnotation, "false")
	}
	metav1.SetMetaDataAnnotation(&pod.ObjectMeta, snapshot.RedirectionAnnotation, "enabled")
	c.ambientPods++
}

// missingZtunnel returns a DaemonSet's pod template if pods were added to ambient mode and no ztunnel runs, or else nil.
func (c *completer) missingZtunnel() *template {
	isZtunnel := func(p item[*corev1.Pod]) bool {
		proxy, _ := snapshot.FindProxyContainer(&p.obj.Spec)
		return proxy != nil && slices.Contains(snapshot.ProxyArgs(proxy.Image, proxy.Args), result.Ztunnel)
	}
	if c.ambientPods == 0 && !c.around.NeedsZtunnel || c.around.HasZtunnel || slices.ContainsFunc(c.podItems, isZtunnel) {
		return nil
	}
	return &template{
		meta: metav1.ObjectMeta{Namespace: c.mesh.namespace, Name: "ztunnel"}, kind: "DaemonSet",
		pod: &corev1.PodTemplateSpec{
			ObjectMeta: metav1.ObjectMeta{Labels: map[string]string{"app": "ztunnel", injection.PodKey: "false", labelAmbient: "none"}},
			Spec: corev1.PodSpec{ServiceAccountName: "ztunnel", Containers: []corev1.Container{{
				Name: proxyContainer, Image: "docker.io/istio/ztunnel:" + c.mesh.version, Args: []string{"proxy", result.Ztunnel},
				Env: []corev1.EnvVar{{Name: "ISTIO_META_CLUSTER_ID", Value: c.mesh.cluster}},
			}}, Tolerations: []corev1.Toleration{{Operator: corev1.TolerationOpExists}}},
		},
	}
}

// addressWaypoint sets the status address that istiod would write, unless the Gateway has a status (WP-15).
// service is the name or host name of the waypoint's Service.
func (c *completer) addressWaypoint(g *gatewayv1.Gateway, service string) {
	if len(g.Status.Addresses)+len(g.Status.Conditions) > 0 {
		return
	}
	if !strings.Contains(service, ".") {
		service += "." + g.Namespace + ".svc." + c.mesh.domain
	}
	g.Status.Addresses = []gatewayv1.GatewayStatusAddress{{Type: new(gatewayv1.HostnameAddressType), Value: service}}
	c.waypoints++
}

// addressOwnWaypoint handles a waypoint whose Service is in the input. In a cluster export, a missing address is a fact.
func (c *completer) addressOwnWaypoint(g *gatewayv1.Gateway) {
	if c.isClusterExport() {
		return
	}
	service := cmp.Or(g.Annotations["gateway.istio.io/name-override"], g.Name)
	for _, address := range slices.Backward(g.Spec.Addresses) {
		if address.Type != nil && *address.Type == gatewayv1.HostnameAddressType {
			service = address.Value
		}
	}
	c.addressWaypoint(g, service)
}

func (c *completer) ambientGaps() (gaps []result.Gap) {
	note := func(count int, format string) {
		if count > 0 {
			gaps = append(gaps, result.Gap{Kind: result.Assumed, Text: fmt.Sprintf(format, count)})
		}
	}
	note(c.ambientPods, "number of Pods assumed to be in ambient mode because of the label "+labelAmbient+": %d")
	note(c.waypoints, "waypoint Gateways without a status are assumed to be ready (%d in total)")
	note(c.ztunnels, "mesh-audit simulates one ztunnel Pod for each Node in the input, or a single Pod if there are no Nodes (%d in total)")
	return gaps
}

// Injects reports whether Istio's default webhooks add a sidecar to a pod in a namespace with the given labels.
func Injects(namespaceLabels map[string]string, pod *snapshot.Pod) bool {
	c := completer{namespace: map[string]*corev1.Namespace{pod.Namespace: {ObjectMeta: metav1.ObjectMeta{Labels: namespaceLabels}}}}
	_, ok := c.injects(pod.Namespace, &corev1.PodTemplateSpec{ObjectMeta: metav1.ObjectMeta{Labels: pod.Labels, Annotations: pod.Annotations}})
	return ok
}
