package gatewayapi

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/mesh-audit/mesh-audit/internal/model/injection"
)

// Labels of what istiod makes for a Gateway.
const (
	gatewayNameLabel  = "gateway.networking.k8s.io/gateway-name"
	gatewayClassLabel = "gateway.networking.k8s.io/gateway-class-name"
	managedLabel      = "gateway.istio.io/managed"
)

// Annotations of a Gateway that are not for what is made of it.
var ownAnnotations = []string{
	"kubectl.kubernetes.io/last-applied-configuration", nameOverride, accountOverride, "gateway.istio.io/controller-version",
}

// DeployOptions are what of istiod decides what it makes.
type DeployOptions struct {
	Copies     bool // PILOT_ENABLE_GATEWAY_API_COPY_LABELS_ANNOTATIONS
	ClassLabel bool // from 1.28 on what is made is labelled with the class
	Waypoint   bool // the Gateway is a waypoint (WP-14; the chart's waypoint.yaml)
	EastWest   bool // the Gateway is an ambient east-west gateway, which has the same template (AMC-11)
	SortsSets  bool // see Behaviours.SortedListenerSets
}

// Deployed is the Deployment and the Service that istiod makes for a managed Gateway
// with the ListenerSets that it admits (GWA-28 to GWA-31; Istio
// pilot/pkg/config/kube/gatewaycommon/deploymentcontroller.go and the chart's
// kube-gateway.yaml). The proxy's container lacks its environment.
func Deployed(g *gw.Gateway, sets []*gw.ListenerSet, o DeployOptions) (*appsv1.Deployment, *corev1.Service) {
	defaultName, controller, serviceType := DefaultName(g.Name, &g.Spec), "istio.io-gateway-controller", corev1.ServiceTypeLoadBalancer
	if o.Waypoint {
		defaultName, controller, serviceType = g.Name, "istio.io-mesh-controller", corev1.ServiceTypeClusterIP
	}
	if o.EastWest {
		defaultName = g.Name
		controller = "istio.io-eastwest-controller"
	}
	name := cmp.Or(g.Annotations[nameOverride], defaultName)
	var ownLabels, ownNotes map[string]string
	if o.Copies {
		ownLabels, ownNotes = g.Labels, g.Annotations
	}
	if i := g.Spec.Infrastructure; i != nil && i.Labels != nil {
		ownLabels = infrastructure(i.Labels)
	}
	if i := g.Spec.Infrastructure; i != nil && i.Annotations != nil {
		ownNotes = infrastructure(i.Annotations)
	}
	notes := joined(ownNotes)
	for _, key := range ownAnnotations {
		delete(notes, key)
	}
	names := map[string]string{gatewayNameLabel: g.Name}
	if o.ClassLabel {
		names[gatewayClassLabel] = string(g.Spec.GatewayClassName)
	}
	managed := map[string]string{managedLabel: controller}
	selector := map[string]string{gatewayNameLabel: g.Name}
	meta := metav1.ObjectMeta{
		Name: name, Namespace: g.Namespace, Annotations: notes, CreationTimestamp: g.CreationTimestamp,
	}
	if g.UID != "" { // a Gateway of a file has none, and the API server refuses an owner without
		meta.OwnerReferences = []metav1.OwnerReference{{APIVersion: gw.GroupVersion.String(), Kind: "Gateway", Name: g.Name, UID: g.UID}}
	}

	deployment := &appsv1.Deployment{TypeMeta: metav1.TypeMeta{APIVersion: "apps/v1", Kind: "Deployment"}, ObjectMeta: *meta.DeepCopy()}
	deployment.Labels = joined(ownLabels, names, managed)
	deployment.Spec.Selector = &metav1.LabelSelector{MatchLabels: selector}
	deployment.Spec.Template = corev1.PodTemplateSpec{
		ObjectMeta: metav1.ObjectMeta{
			Annotations: joined(notes, map[string]string{
				"prometheus.io/path": "/stats/prometheus", "prometheus.io/port": "15020", "prometheus.io/scrape": "true",
			}),
			Labels: joined(map[string]string{
				injection.PodKey: "false", "service.istio.io/canonical-name": name, "service.istio.io/canonical-revision": "latest",
			}, ownLabels, names, managed),
		},
		Spec: corev1.PodSpec{
			ServiceAccountName: cmp.Or(g.Annotations[accountOverride], defaultName),
			Containers: []corev1.Container{{Name: "istio-proxy", Ports: []corev1.ContainerPort{
				{ContainerPort: 15020, Name: "metrics", Protocol: corev1.ProtocolTCP},
				{ContainerPort: 15021, Name: "status-port", Protocol: corev1.ProtocolTCP},
				{ContainerPort: 15090, Name: "http-envoy-prom", Protocol: corev1.ProtocolTCP},
			}}},
		},
	}
	service := &corev1.Service{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Service"}, ObjectMeta: meta}
	service.Labels = joined(ownLabels, names, managed)
	service.Spec = corev1.ServiceSpec{
		Type:     corev1.ServiceType(cmp.Or(g.Annotations["networking.istio.io/service-type"], string(serviceType))),
		Selector: selector, Ports: servicePorts(g, sets, o.SortsSets),
	}
	if o.Waypoint || o.EastWest {
		pod := &deployment.Spec.Template
		pod.Labels = joined(map[string]string{"istio.io/dataplane-mode": "none"}, pod.Labels)
		service.Annotations = joined(map[string]string{"networking.istio.io/traffic-distribution": "PreferClose"}, notes)
	}
	return deployment, service
}

// infrastructure are what a Gateway wants on what is made of it. Names of the API's
// own are not for it to give.
func infrastructure[K, V ~string](wanted map[K]V) map[string]string {
	out := map[string]string{}
	for k, v := range wanted {
		if !strings.HasPrefix(string(k), "gateway.networking.k8s.io/") {
			out[string(k)] = string(v)
		}
	}
	return out
}

// joined are the entries of all maps; later ones count.
func joined(list ...map[string]string) map[string]string {
	out := map[string]string{}
	for _, m := range list {
		maps.Copy(out, m)
	}
	return out
}

// servicePorts: one for health checks, and one for each port that any listener has,
// named after the first on it (GWA-30).
func servicePorts(g *gw.Gateway, sets []*gw.ListenerSet, sortsSets bool) []corev1.ServicePort {
	const longest = 63
	used, taken := map[string]bool{}, map[gw.PortNumber]bool{}
	var out []corev1.ServicePort
	add := func(name string, port gw.PortNumber, protocol string) {
		if taken[port] {
			return
		}
		taken[port] = true
		name = strings.ReplaceAll(name, ".", "-")
		name = name[:min(len(name), longest)]
		unique := name
		for end := "-" + number(int(port)); used[unique]; end += "x" {
			unique = name[:min(len(name), longest-len(end))] + end
		}
		used[unique] = true
		out = append(out, corev1.ServicePort{Name: unique, Port: port, Protocol: corev1.ProtocolTCP, AppProtocol: &protocol})
	}
	add("status-port", 15021, "tcp")
	delete(taken, 15021) // a listener may have it, too
	for i := range g.Spec.Listeners {
		l := &g.Spec.Listeners[i]
		add(string(l.Name), l.Port, strings.ToLower(string(l.Protocol)))
	}
	var entries []gw.ListenerEntry
	for _, set := range sets {
		entries = append(entries, set.Spec.Listeners...)
	}
	if sortsSets {
		slices.SortFunc(entries, func(a, b gw.ListenerEntry) int {
			return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(entryPort(&a), entryPort(&b)), cmp.Compare(a.Protocol, b.Protocol))
		})
	}
	for i := range entries {
		l := &entries[i]
		add(string(l.Name), entryPort(l), strings.ToLower(string(l.Protocol)))
	}
	return out
}
