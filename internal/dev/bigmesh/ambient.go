package bigmesh

import (
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/intstr"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"
)

const waypointName = "waypoint"

// toAmbient changes an object of a sidecar mesh for ambient mode, with a waypoint in every namespace.
func toAmbient(object runtime.Object) {
	switch o := object.(type) {
	case *corev1.Namespace:
		if o.Name != root {
			delete(o.Labels, "istio-injection")
			o.Labels["istio.io/dataplane-mode"], o.Labels["istio.io/use-waypoint"] = "ambient", waypointName
		}
	case *corev1.Pod:
		if o.Namespace != root && len(o.Spec.Containers) == 1 {
			o.Annotations["ambient.istio.io/redirection"] = "enabled"
		}
	case *corev1.Service:
		if o.Name == waypointName {
			o.Labels["gateway.istio.io/managed"] = "istio.io-mesh-controller"
		}
	case *appsv1.Deployment:
		if c := &o.Spec.Template.Spec.Containers[0]; c.Name == "discovery" {
			c.Env = append(c.Env, corev1.EnvVar{Name: "PILOT_ENABLE_AMBIENT", Value: "true"})
		}
	}
}

// ambientProxies adds as many ztunnels as there are nodes, and the waypoints.
func (m *mesh) ambientProxies() {
	ztunnel := &workload{kind: "DaemonSet", namespace: root, name: "ztunnel", role: "ztunnel", labels: map[string]string{"app": "ztunnel"}}
	ztunnel.hash = hashOf(ztunnel.name)
	for i := range m.nodes {
		m.pod(ztunnel, i)
	}
	ports := []corev1.ServicePort{
		{Name: "mesh", Port: 15008, TargetPort: intstr.FromInt32(15008), Protocol: corev1.ProtocolTCP, AppProtocol: new("hbone")},
	}
	for i := range m.Namespaces {
		w := &workload{kind: "Deployment", namespace: m.namespace(i), name: waypointName, hash: hashOf(waypointName), role: "waypoint"}
		w.labels = map[string]string{
			"app": w.name, "gateway.networking.k8s.io/gateway-name": w.name, "gateway.istio.io/managed": "istio.io-mesh-controller",
		}
		m.deploy(w, 1)
		m.expose(w, w.name, m.ips.take(), ports)
		m.add(&gatewayv1.Gateway{
			TypeMeta: metav1.TypeMeta{APIVersion: gatewayv1.GroupVersion.String(), Kind: "Gateway"}, ObjectMeta: metaOf(w.namespace, w.name, nil),
			Spec: gatewayv1.GatewaySpec{
				GatewayClassName: "istio-waypoint", Listeners: []gatewayv1.Listener{{Name: "mesh", Port: 15008, Protocol: "HBONE"}},
			},
			Status: gatewayv1.GatewayStatus{Addresses: []gatewayv1.GatewayStatusAddress{
				{Type: new(gatewayv1.HostnameAddressType), Value: w.name + "." + w.namespace + ".svc.cluster.local"},
			}},
		})
	}
}
