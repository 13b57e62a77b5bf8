package judge

import (
	"slices"

	"k8s.io/apimachinery/pkg/runtime"
	gateway "sigs.k8s.io/gateway-api/apis/v1"
)

// withRouteStatus lists each HTTPRoute's parents in its status, as istiod's status controller does for Istio's Gateways.
// The test server does not run that controller, and istiod finds the Gateways of an InferencePool in the status.
// A parent of another controller has no proxy, so its entry changes nothing.
func withRouteStatus(objects []runtime.Object) []runtime.Object {
	out := slices.Clone(objects)
	for i, object := range out {
		written, isRoute := object.(*gateway.HTTPRoute)
		if !isRoute || len(written.Status.Parents) > 0 {
			continue
		}
		route := written.DeepCopy()
		for _, parent := range route.Spec.ParentRefs {
			status := gateway.RouteParentStatus{ParentRef: parent, ControllerName: "istio.io/gateway-controller"}
			route.Status.Parents = append(route.Status.Parents, status)
		}
		out[i] = route
	}
	return out
}
