package gatewayapi

import (
	"cmp"
	"slices"
	"strings"

	networking "istio.io/api/networking/v1alpha3"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// The controllers of GatewayClasses that Istio comes with (GWA-17).
const (
	unmanagedController = "istio.io/unmanaged-gateway"
	waypointController  = "istio.io/mesh-controller"
	eastWestController  = "istio.io/eastwest-controller"
	agentController     = "istio.io/agentgateway-controller"
)

// controller is that of a Gateway's class: what a GatewayClass says, else that of
// the classes which istiod makes itself. Empty: somebody else's.
func (t *translation) controller(class string) string {
	if t.classes == nil {
		t.classes = map[string]string{}
		for _, o := range of[*gw.GatewayClassSpec](t) {
			t.classes[o.Name] = string(o.spec.ControllerName)
		}
	}
	if controller, said := t.classes[class]; said {
		return controller
	}
	return t.Flags.BuiltIn(class)
}

// BuiltIn is the controller of a class that istiod makes itself; empty: it makes none
// of that name.
func (f *Flags) BuiltIn(class string) string {
	return map[string]string{
		f.DefaultClass: f.Controller, "istio-remote": unmanagedController, "istio-waypoint": waypointController,
		"istio-east-west": eastWestController, "istio-agentgateway": agentController,
	}[class]
}

// gateways makes Gateways of all listeners, and notes them as parents of routes.
func (t *translation) gateways() {
	sets, there := sortByAge(of[*gw.ListenerSetSpec](t)), map[owner]bool{}
	for _, o := range t.Objects {
		spec, ok := o.Spec.(*gw.GatewaySpec)
		if !ok {
			continue
		}
		there[owner{"Gateway", o.Namespace, o.Name}] = true
		switch class := string(spec.GatewayClassName); t.controller(class) {
		case t.Flags.Controller:
			t.gateway(object[*gw.GatewaySpec]{&o.Meta, spec}, sets)
		case eastWestController, agentController:
			if t.Flags.EastWest && t.controller(class) == eastWestController {
				continue
			}
			t.out.Gaps = append(t.out.Gaps, result.Gap{Kind: result.Unmodelled, Object: o.Ref(), All: true,
				Text: "mesh-audit cannot predict the configuration of Gateways of class " + class})
		case "":
			t.tellClass(&o.Meta, "spec.gatewayClassName", "GWA-17", "GatewayClass", class, t.Flags.DefaultClass)
		}
	}
	for _, set := range sets {
		ref := &set.spec.ParentRef
		parent := owner{string(or(ref.Kind, "Gateway")), string(or(ref.Namespace, gw.Namespace(set.Namespace))), string(ref.Name)}
		if !there[parent] && !t.unread(parent.namespace) {
			t.lacking(set.Meta, "spec.parentRef", "GWA-25", parent, " that accepts this resource")
		}
	}
}

// gateway makes the Gateways of one object and of the ListenerSets that it admits.
func (t *translation) gateway(o object[*gw.GatewaySpec], sets []object[*gw.ListenerSetSpec]) {
	services := t.boundServices(o)
	if len(services) == 0 {
		t.idle(o.Meta, "spec.addresses", "GWA-18", false, "spec.addresses contains no Service hostname, so the Gateway selects no pods")
		return
	}
	b := &binding{translation: t, parent: o, services: strings.Join(services, ",")}
	if Managed(o.spec, t.Flags.Manual) {
		b.account = cmp.Or(o.Annotations[accountOverride], DefaultName(o.Name, o.spec))
	}
	for i := range o.spec.Listeners {
		b.listen("Gateway", o.Meta, i, o.spec.Listeners[i])
	}
	for _, set := range sets {
		ref := &set.spec.ParentRef
		if string(ref.Name) != o.Name || string(or(ref.Namespace, gw.Namespace(set.Namespace))) != o.Namespace || or(ref.Kind, "Gateway") != "Gateway" {
			continue
		}
		if !t.Behaviours.ListenerSets {
			t.idle(set.Meta, "", "GWA-13", false, "istiod reads ListenerSets only from Istio 1.30")
			continue
		}
		if !Admits(o.spec, o.Namespace, set.Namespace, t.labels(set.Namespace)) {
			t.tellIdle(result.Idle{Object: set.Ref(), Field: "spec.parentRef", Rule: "GWA-25", By: o.Ref(),
				Text: "allowedListeners of Gateway " + o.Namespace + "/" + o.Name + " excludes namespace " + set.Namespace})
			continue
		}
		for i := range set.spec.Listeners {
			entry := set.spec.Listeners[i]
			b.listen("ListenerSet", set.Meta, i, gw.Listener{
				Name: entry.Name, Hostname: entry.Hostname, Port: entryPort(&entry), Protocol: entry.Protocol, TLS: entry.TLS, AllowedRoutes: entry.AllowedRoutes,
				Filters: entry.Filters,
			})
		}
	}
}

// entryPort is a ListenerSet's port, which may be left out (GWA-25).
func entryPort(e *gw.ListenerEntry) gw.PortNumber {
	switch {
	case e.Port != 0:
		return e.Port
	case e.Protocol == gw.HTTPProtocolType:
		return 80
	case e.Protocol == gw.HTTPSProtocolType:
		return 443
	}
	return 0
}

// Managed reports a Gateway for which istiod makes a Deployment and a Service, unless
// manual deployment is not allowed, and all are (GWA-18).
func Managed(spec *gw.GatewaySpec, manual bool) bool {
	return !manual || len(spec.Addresses) == 0 ||
		len(spec.Addresses) == 1 && or(spec.Addresses[0].Type, gw.IPAddressType) == gw.IPAddressType
}

// Annotations that name what istiod makes for a managed Gateway.
const (
	nameOverride    = "gateway.istio.io/name-override"
	accountOverride = "gateway.istio.io/service-account"
)

// DefaultName is that of a managed Gateway's Deployment, Service and ServiceAccount,
// unless annotations say otherwise.
func DefaultName(gateway string, spec *gw.GatewaySpec) string {
	return gateway + "-" + string(spec.GatewayClassName)
}

// boundServices are the host names of the Services whose pods a Gateway configures.
func (t *translation) boundServices(o object[*gw.GatewaySpec]) []string {
	if Managed(o.spec, t.Flags.Manual) {
		return []string{t.fullName(cmp.Or(o.Annotations[nameOverride], DefaultName(o.Name, o.spec)), o.Namespace)}
	}
	var out []string
	for _, address := range o.spec.Addresses {
		switch {
		case or(address.Type, gw.IPAddressType) != gw.HostnameAddressType:
		case strings.Contains(address.Value, "."):
			out = append(out, address.Value)
		default:
			out = append(out, t.fullName(address.Value, o.Namespace))
		}
	}
	return out
}

// Admits reports whether a Gateway in one namespace takes ListenerSets of another,
// which has those labels (GWA-25).
func Admits(spec *gw.GatewaySpec, own, other string, labels map[string]string) bool {
	if spec.AllowedListeners == nil || spec.AllowedListeners.Namespaces == nil {
		return false
	}
	n := spec.AllowedListeners.Namespaces
	switch or(n.From, gw.NamespacesFromNone) {
	case gw.NamespacesFromAll:
		return true
	case gw.NamespacesFromSame:
		return other == own
	case gw.NamespacesFromSelector:
		return selects(n.Selector, other, labels)
	}
	return false
}

// selects reports whether a selector matches a namespace, which the API server labels
// with its name.
func selects(written *metav1.LabelSelector, namespace string, own map[string]string) bool {
	selector, err := metav1.LabelSelectorAsSelector(written)
	return err == nil && selector.Matches(labels.Set(joined(own, map[string]string{"kubernetes.io/metadata.name": namespace})))
}

// labels are those of a namespace.
func (t *translation) labels(namespace string) map[string]string {
	if ns := t.Namespaces[namespace]; ns != nil {
		return ns.Labels
	}
	return nil
}

// selected are the namespaces with matching labels, sorted.
func (t *translation) selected(selector *metav1.LabelSelector) []string {
	var out []string
	for name, ns := range t.Namespaces {
		if selects(selector, name, ns.Labels) {
			out = append(out, name)
		}
	}
	slices.Sort(out)
	return out
}

// madeName is the name of the Gateway that a listener is made into.
func (t *translation) madeName(object, section string) string {
	between := "-"
	if t.Behaviours.TildeNames {
		between = "~"
	}
	return object + between + madeOfGateways + between + section
}

func (t *translation) addGateway(m *snapshot.Meta, field, name string, annotations map[string]string, server *networking.Server) {
	meta := made(m, "Gateway", m.Namespace, name, annotations)
	meta.MadeOf.Field = field
	t.out.Gateways = append(t.out.Gateways, snapshot.Config[*networking.Gateway]{Meta: meta, Spec: &networking.Gateway{Servers: []*networking.Server{server}}})
}
