package gatewayapi_test

import (
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	meshconfig "istio.io/api/mesh/v1alpha1"
	corev1 "k8s.io/api/core/v1"
	k8s "k8s.io/api/networking/v1"

	"github.com/mesh-audit/mesh-audit/internal/model/gatewayapi"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// Which Ingresses istiod serves (ING-1; Istio pilot/pkg/config/kube/ingress
// shouldProcessIngressWithClass).
func TestServedIngresses(t *testing.T) {
	ingress := func(name, class, annotation string) *snapshot.Routing {
		o := &snapshot.Routing{Meta: snapshot.Meta{Kind: "Ingress", Namespace: "shop", Name: name}, Spec: &k8s.IngressSpec{}}
		if class != "" {
			o.Spec = &k8s.IngressSpec{IngressClassName: &class}
		}
		if annotation != "" {
			o.Annotations = map[string]string{"kubernetes.io/ingress.class": annotation}
		}
		return o
	}
	class := func(name, controller string) *snapshot.Routing {
		return &snapshot.Routing{Meta: snapshot.Meta{Kind: "IngressClass", Name: name}, Spec: &k8s.IngressClassSpec{Controller: controller}}
	}
	objects := []*snapshot.Routing{
		class("ours", "istio.io/ingress-controller"), class("nginx", "k8s.io/ingress-nginx"),
		ingress("annotated", "", "istio"), ingress("annotated-nginx", "", "nginx"), ingress("bare", "", ""),
		ingress("class-nginx", "nginx", ""), ingress("class-ours", "ours", ""), ingress("class-unknown", "istio", ""),
	}
	for mode, want := range map[meshconfig.MeshConfig_IngressControllerMode][]string{
		meshconfig.MeshConfig_OFF:     nil,
		meshconfig.MeshConfig_STRICT:  {"annotated", "class-ours"},
		meshconfig.MeshConfig_DEFAULT: {"annotated", "bare", "class-ours", "class-unknown"},
	} {
		out := gatewayapi.Translate(&gatewayapi.Input{
			Objects: objects, Ingress: gatewayapi.IngressSettings{Mode: mode, Class: "istio", Namespace: "istio-system"},
			Service: func(string, string) *snapshot.Config[*corev1.ServiceSpec] { return nil },
		})
		var served []string
		for i := range out.Gateways {
			served = append(served, out.Gateways[i].Ref().Name)
		}
		slices.Sort(served)
		if diff := cmp.Diff(want, served); diff != "" {
			t.Errorf("%v (-want +got):\n%s", mode, diff)
		}
	}
}
