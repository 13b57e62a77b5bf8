package bigmesh

import (
	"fmt"

	networking "istio.io/api/networking/v1alpha3"
	networkingv1 "istio.io/client-go/pkg/apis/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// fault adds a resource with one of the mistakes that meshes accumulate.
func (m *mesh) fault(i int) {
	service := i * m.Services / m.Faults
	meta := metaOf(m.home(service), fmt.Sprintf("stale-%05d", i), nil)
	route := &networking.HTTPRoute{}
	to := &networking.Destination{Host: m.hostOf(service)}
	switch kind := i % 10; {
	case kind < 5: // applies to no client
		route.Match = []*networking.HTTPMatchRequest{{SourceLabels: map[string]string{"app": "retired"}}}
	case kind < 7:
		to.Subset = fmt.Sprint("v", service%3+1)
	case kind < 9:
		to.Host = "old-" + to.Host
	default: // competes with the others for every address on its port
		m.add(&networkingv1.ServiceEntry{
			TypeMeta: metav1.TypeMeta{APIVersion: apiVersion, Kind: "ServiceEntry"}, ObjectMeta: meta,
			Spec: networking.ServiceEntry{
				Hosts: []string{fmt.Sprintf("db-%05d.example.com", i)}, Resolution: networking.ServiceEntry_DNS,
				Ports: []*networking.ServicePort{{Number: 15432, Name: "tcp", Protocol: "TCP"}},
			},
		})
		return
	}
	route.Route = []*networking.HTTPRouteDestination{{Destination: to}}
	m.add(&networkingv1.VirtualService{
		TypeMeta: metav1.TypeMeta{APIVersion: apiVersion, Kind: "VirtualService"}, ObjectMeta: meta,
		Spec: networking.VirtualService{Hosts: []string{m.hostOf(service)}, Http: []*networking.HTTPRoute{route}},
	})
}
