package complete

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"

	networking "istio.io/api/networking/v1alpha3"
	networkingv1 "istio.io/client-go/pkg/apis/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load"
)

// canaryRouting is the part of a Flagger Canary that determines its Istio resources.
type canaryRouting struct {
	Spec struct {
		Provider  string
		TargetRef load.Reference
		Service   json.RawMessage
		Analysis  struct {
			Match []*networking.HTTPMatchRequest
		}
	}
}

// canaryService contains the fields of spec.service that are not also fields of an HTTPRoute.
type canaryService struct {
	Name, AppProtocol         string
	Port                      uint32
	PortDiscovery, Delegation bool
	Hosts, Gateways           []string
	TrafficPolicy             *networking.TrafficPolicy
}

// flaggerRoutes adds the routes and DestinationRules that Flagger maintains between rollouts (flagger pkg/router/istio.go).
// They have the location of the Canary. They are not marked as assumed, because acceptance files store their digests.
func (c *completer) flaggerRoutes() {
	var defined map[target]int
	for _, o := range c.read.Objects {
		canary, ok := o.Obj.(*unstructured.Unstructured)
		if !ok || canary.GetKind() != "Canary" {
			continue
		}
		if defined == nil {
			defined = map[target]int{}
			for i, other := range c.read.Objects {
				defined[targetOf(other)] = i
			}
		}
		reject := func(reason string) {
			ref := result.Ref{Kind: "Canary", Namespace: canary.GetNamespace(), Name: canary.GetName(), Source: o.Source}
			c.read.Gaps = append(c.read.Gaps, result.Gap{Kind: result.Unread, Object: ref, Text: "Flagger cannot create its routes: " + reason})
		}
		objects, err := canaryObjects(canary)
		if err != nil {
			reject(err.Error())
		}
		// An overlay without the Canary's target does not create the primary Service.
		if len(objects) == 0 || c.around.Has != nil && !c.around.Has("Service", canary.GetNamespace(), objects[0].GetName()+"-primary") {
			continue
		}
		provenance := generatedFrom("Canary", canary.GetName())
		for _, obj := range objects {
			if reason := load.Refused(obj); reason != "" {
				reject(reason)
			} else if i, found := defined[targetOf(load.Object{Obj: obj})]; found {
				c.takeOver(i, obj, provenance)
				if c.read.Objects[i].Obj == obj {
					c.read.Objects[i].Source = o.Source
				}
			} else {
				c.read.Objects = append(c.read.Objects, load.Object{Obj: obj, Source: o.Source, Provenance: provenance})
			}
		}
	}
}

// canaryObjects returns the VirtualService, then the DestinationRules, or the HTTPRoute. It returns none for other providers.
func canaryObjects(u *unstructured.Unstructured) ([]object, error) {
	var canary canaryRouting
	if err := load.Written(u, &canary); err != nil {
		return nil, err
	}
	if refs, _, _ := unstructured.NestedSlice(u.Object, "spec", "service", "gatewayRefs"); len(refs) > 0 &&
		strings.HasPrefix(cmp.Or(canary.Spec.Provider, "gatewayapi"), "gatewayapi") {
		return httpRouteOf(u)
	}
	if cmp.Or(canary.Spec.Provider, "istio") != "istio" || canary.Spec.Service == nil {
		return nil, nil
	}
	service, route := canaryService{}, &networking.HTTPRoute{}
	if err := json.Unmarshal(canary.Spec.Service, &service); err != nil {
		return nil, err
	}
	if err := json.Unmarshal(canary.Spec.Service, route); err != nil {
		return nil, err
	}
	name := cmp.Or(service.Name, canary.Spec.TargetRef.Name)
	vs := &networkingv1.VirtualService{
		TypeMeta:   metav1.TypeMeta{APIVersion: "networking.istio.io/v1", Kind: "VirtualService"},
		ObjectMeta: metav1.ObjectMeta{Namespace: u.GetNamespace(), Name: name},
	}
	vs.Spec.Hosts, vs.Spec.Gateways = service.Hosts, service.Gateways
	if !service.Delegation && !slices.Contains(service.Hosts, name) && !slices.Contains(service.Hosts, "*") {
		vs.Spec.Hosts = append(vs.Spec.Hosts, name)
	}
	out := []object{vs}
	route.Name, route.Mirror = "", nil
	for i, host := range []string{name + "-primary", name + "-canary"} {
		destination := &networking.Destination{Host: host}
		if service.PortDiscovery && (service.Delegation || len(service.Gateways) > 0 && service.Gateways[0] != "mesh") {
			destination.Port = &networking.PortSelector{Number: service.Port}
		}
		route.Route = append(route.Route, &networking.HTTPRouteDestination{Destination: destination, Weight: []int32{100, 0}[i]})
		out = append(out, &networkingv1.DestinationRule{
			TypeMeta:   metav1.TypeMeta{APIVersion: vs.APIVersion, Kind: "DestinationRule"},
			ObjectMeta: metav1.ObjectMeta{Namespace: vs.Namespace, Name: host},
			Spec:       networking.DestinationRule{Host: host, TrafficPolicy: service.TrafficPolicy},
		})
	}
	if strings.EqualFold(service.AppProtocol, "tcp") {
		vs.Spec.Tcp = []*networking.TCPRoute{asTCPRoute(route)}
	} else {
		vs.Spec.Http = withABTest(route, canary.Spec.Analysis.Match)
	}
	return out, nil
}

func asTCPRoute(route *networking.HTTPRoute) *networking.TCPRoute {
	tcp := &networking.TCPRoute{}
	for _, match := range route.GetMatch() {
		tcp.Match = append(tcp.Match, &networking.L4MatchAttributes{Port: match.GetPort()})
	}
	for _, to := range route.GetRoute() {
		tcp.Route = append(tcp.Route, &networking.RouteDestination{Destination: to.GetDestination(), Weight: to.GetWeight()})
	}
	return tcp
}

// withABTest splits a route in two if the analysis selects requests: only those can reach the canary.
func withABTest(route *networking.HTTPRoute, audience []*networking.HTTPMatchRequest) []*networking.HTTPRoute {
	if len(audience) == 0 {
		return []*networking.HTTPRoute{route}
	}
	test := route.DeepCopy()
	test.Match, route.Route = nil, route.GetRoute()[:1]
	for _, selected := range audience {
		if len(route.GetMatch()) == 0 {
			test.Match = append(test.Match, selected)
		}
		for _, match := range route.GetMatch() {
			both := match.DeepCopy()
			if selected.GetHeaders() != nil {
				both.Headers = selected.GetHeaders()
			}
			if selected.GetSourceLabels() != nil {
				both.SourceLabels = selected.GetSourceLabels()
			}
			test.Match = append(test.Match, both)
		}
	}
	return []*networking.HTTPRoute{test, route}
}
