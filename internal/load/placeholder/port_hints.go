package placeholder

import (
	"maps"
	"slices"
	"strings"

	networkingv1 "istio.io/client-go/pkg/apis/networking/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// indexPortHints records the ports that a resource expects Services to have, other than as a route's destination.
func (x *index) indexPortHints(obj runtime.Object) {
	add := func(namespace, host string, port uint32) {
		service, isService := x.serviceOf(namespace, host)
		if isService && port != 0 {
			x.portHints[service] = append(x.portHints[service], int32(port))
		}
	}
	switch o := obj.(type) {
	case *corev1.Service:
		if len(o.Spec.Ports) == 1 {
			add(o.Namespace, o.Name, uint32(o.Spec.Ports[0].Port))
		}
	case *networkingv1.Sidecar:
		for _, listener := range o.Spec.GetEgress() {
			for _, imported := range listener.GetHosts() {
				_, host, _ := strings.Cut(imported, "/")
				add("", host, listener.GetPort().GetNumber())
			}
		}
	case *networkingv1.DestinationRule:
		for _, settings := range o.Spec.GetTrafficPolicy().GetPortLevelSettings() {
			add(o.Namespace, o.Spec.GetHost(), settings.GetPort().GetNumber())
		}
	case *networkingv1.VirtualService:
		if len(o.Spec.GetGateways()) > 0 { // its ports can be those of a gateway
			return
		}
		for _, route := range o.Spec.GetHttp() {
			for _, match := range route.GetMatch() {
				for _, host := range o.Spec.GetHosts() {
					add(o.Namespace, host, match.GetPort())
				}
			}
		}
	}
}

// addPortHints adds the hints of a change for the Services that have none yet.
func (x *index) addPortHints(change *load.Result) {
	own := maps.Clone(x.portHints)
	for _, o := range change.Objects {
		x.indexPortHints(o.Obj)
	}
	maps.Copy(x.portHints, own)
}

// likelyPort returns the port for a Service whose routes name none, or 0. Such routes work only if it has a single port.
func (x *index) likelyPort(service snapshot.Key) int32 {
	if len(x.portHints[service]) == 0 {
		return 0
	}
	return slices.Min(x.portHints[service])
}
