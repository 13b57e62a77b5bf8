package gatewayapi

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	meshconfig "istio.io/api/mesh/v1alpha1"
	networking "istio.io/api/networking/v1alpha3"
	k8s "k8s.io/api/networking/v1"

	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// IngressSettings are what istiod's mesh config and environment say of Ingresses.
type IngressSettings struct {
	Mode      meshconfig.MeshConfig_IngressControllerMode
	Class     string // that annotated Ingresses have
	Selector  string // value of the label "istio" of the gateway's pods; empty: see Service
	Service   string // of the gateway
	Namespace string // K8S_INGRESS_NS, in which the Gateways are made
}

// ingressClass is the annotation that named classes before there were objects of them.
const ingressClass = "kubernetes.io/ingress.class"

// ingressRule is a rule with its place in the order of all.
type ingressRule struct {
	of    *snapshot.Meta
	index int
	*k8s.IngressRule
}

// ingresses makes a Gateway of each Ingress and a VirtualService of each host that
// any of them has (ING-2, ING-3). The objects have no creation time: they are the
// oldest of all (ING-5).
func (t *translation) ingresses() {
	classes := map[string]*k8s.IngressClassSpec{}
	for _, o := range t.Objects {
		if class, ok := o.Spec.(*k8s.IngressClassSpec); ok {
			classes[o.Name] = class
		}
	}
	hosts := map[string][]ingressRule{}
	for _, o := range t.Objects {
		spec, ok := o.Spec.(*k8s.IngressSpec)
		if !ok {
			continue
		}
		if !t.Ingress.serves(&o.Meta, spec, classes) {
			if class, named := o.Annotations[ingressClass]; t.Ingress.Mode != meshconfig.MeshConfig_OFF && !named && spec.IngressClassName != nil {
				t.tellClass(&o.Meta, "spec.ingressClassName", "ING-1", "IngressClass", *spec.IngressClassName, "istio")
			} else if class != t.Ingress.Class && snapshot.Nearly(class, t.Ingress.Class) && named {
				t.idle(&o.Meta, "metadata.annotations["+ingressClass+"]", "ING-1", false, "istiod handles only Ingresses of class "+
					t.Ingress.Class+", not "+class)
			}
			continue
		}
		if spec.DefaultBackend != nil {
			t.idle(&o.Meta, "spec.defaultBackend", "ING-4", false, "istiod ignores defaultBackend, so unmatched requests return 404")
		}
		t.ingressGateway(&o.Meta, spec)
		for i := range spec.Rules {
			if r := &spec.Rules[i]; r.HTTP != nil {
				host := cmp.Or(r.Host, "*")
				hosts[host] = append(hosts[host], ingressRule{&o.Meta, i, r})
			}
		}
	}
	for _, host := range slices.Sorted(maps.Keys(hosts)) {
		t.ingressHost(host, hosts[host])
	}
}

// serves reports whether istiod cares for an Ingress (ING-1).
func (s *IngressSettings) serves(m *snapshot.Meta, spec *k8s.IngressSpec, classes map[string]*k8s.IngressClassSpec) bool {
	if s.Mode == meshconfig.MeshConfig_OFF {
		return false
	}
	if class, annotated := m.Annotations[ingressClass]; annotated {
		return class == s.Class
	}
	if class := classes[or(spec.IngressClassName, "")]; class != nil {
		return class.Controller == "istio.io/ingress-controller"
	}
	return s.Mode == meshconfig.MeshConfig_DEFAULT
}

func (t *translation) ingressGateway(m *snapshot.Meta, spec *k8s.IngressSpec) {
	of := m.Name + "-" + m.Namespace
	out := &networking.Gateway{Selector: map[string]string{"istio": t.Ingress.label()}}
	for i := range spec.TLS {
		tls := &spec.TLS[i]
		if tls.SecretName == "" {
			continue
		}
		out.Servers = append(out.Servers, &networking.Server{
			Port:  &networking.Port{Number: 443, Protocol: "HTTPS", Name: "https-443-ingress-" + of + "-" + number(i)},
			Hosts: hostsOr(tls.Hosts),
			Tls:   &networking.ServerTLSSettings{Mode: networking.ServerTLSSettings_SIMPLE, CredentialName: tls.SecretName},
		})
	}
	out.Servers = append(out.Servers, &networking.Server{
		Port: &networking.Port{Number: 80, Protocol: "HTTP", Name: "http-80-ingress-" + of}, Hosts: []string{"*"},
	})
	meta := made(m, "Gateway", t.Ingress.Namespace, ingressGatewayName(m), nil)
	meta.Created = oldest
	t.out.Gateways = append(t.out.Gateways, snapshot.Config[*networking.Gateway]{Meta: meta, Spec: out})
}

func ingressGatewayName(m *snapshot.Meta) string {
	return m.Name + "-" + madeOfIngresses + "-" + m.Namespace
}

// label is that of the pods which serve Ingresses. Those of the Service that Istio
// installs are labelled otherwise than it is named.
func (s *IngressSettings) label() string {
	if s.Selector == "" && (s.Service == "" || s.Service == "istio-ingressgateway") {
		return "ingressgateway"
	}
	return cmp.Or(s.Selector, s.Service)
}

// ingressHost makes the VirtualService of a host. It is bound to the Gateway of the
// oldest Ingress alone (ING-3).
func (t *translation) ingressHost(host string, rules []ingressRule) {
	slices.SortFunc(rules, func(a, b ingressRule) int {
		return cmp.Or(cmp.Compare(a.of.Created, b.of.Created), strings.Compare(a.of.Name, b.of.Name),
			strings.Compare(a.of.Namespace, b.of.Namespace), cmp.Compare(a.index, b.index))
	})
	var routes []madeRoute
	for _, r := range rules {
		for i := range r.HTTP.Paths {
			field := fieldOf(fieldOf("spec.rules", r.index)+".http.paths", i)
			if route := t.ingressRoute(r.of, field+".backend", &r.HTTP.Paths[i]); route != nil {
				routes = append(routes, madeRoute{route, Origin{Object: r.of, Field: field, Destinations: []string{field + ".backend"}}})
			}
		}
	}
	slices.SortStableFunc(routes, func(a, b madeRoute) int {
		return cmp.Or(cmp.Compare(ingressLength(b), ingressLength(a)), cmp.Compare(min(1, len(exactPath(b))), min(1, len(exactPath(a)))))
	})
	first := rules[0].of
	meta := made(first, "VirtualService", first.Namespace, strings.ReplaceAll(host, ".", "-")+"-"+first.Name+"-"+madeOfIngresses, map[string]string{semanticsKey: "ingress"})
	meta.Created = oldest
	vs := VirtualService{Config: snapshot.Config[*networking.VirtualService]{Meta: meta, Spec: &networking.VirtualService{
		Hosts: []string{host}, Gateways: []string{t.Ingress.Namespace + "/" + ingressGatewayName(first)},
	}}}
	for _, r := range routes {
		vs.Spec.Http = append(vs.Spec.Http, r.HTTPRoute)
		vs.Origins = append(vs.Origins, r.Origin)
	}
	t.out.VirtualServices = append(t.out.VirtualServices, vs)
}

func exactPath(r madeRoute) string {
	if len(r.Match) == 0 {
		return ""
	}
	return r.Match[0].GetUri().GetExact()
}

func ingressLength(r madeRoute) int {
	if len(r.Match) == 0 {
		return 0
	}
	return pathLength(r.Match[0])
}

// ingressRoute is nil where a path has no Service, or names a port that it lacks
// (ING-4).
func (t *translation) ingressRoute(m *snapshot.Meta, field string, p *k8s.HTTPIngressPath) *networking.HTTPRoute {
	backend := p.Backend.Service
	if backend == nil {
		t.idle(m, field, "ING-4", false, "istiod supports only Service backends, so the path is ignored")
		return nil
	}
	port := uint32(backend.Port.Number)
	if port == 0 {
		port = t.portNamed(m, field, backend)
	}
	if port == 0 {
		return nil
	}
	out := &networking.HTTPRoute{Route: []*networking.HTTPRouteDestination{{
		Destination: &networking.Destination{Host: t.fullName(backend.Name, m.Namespace), Port: &networking.PortSelector{Number: port}}, Weight: 100,
	}}}
	if uri := ingressPath(or(p.PathType, k8s.PathTypeImplementationSpecific), p.Path); uri != nil {
		out.Match = []*networking.HTTPMatchRequest{{Uri: uri}}
	}
	return out
}

// portNamed is the number of the port that a backend names; 0: there is none.
func (t *translation) portNamed(m *snapshot.Meta, field string, backend *k8s.IngressServiceBackend) uint32 {
	at := owner{"Service", m.Namespace, backend.Name}
	service := t.Service(at.namespace, at.name)
	if service == nil {
		t.lacking(m, field, "ING-4", at, ", so the path is ignored")
		return 0
	}
	for _, p := range service.Spec.Ports {
		if p.Name == backend.Port.Name {
			return uint32(p.Port)
		}
	}
	t.idle(m, field+".service.port.name", "ING-4",
		false, at.String()+" has no port called "+strconv.Quote(backend.Port.Name)+", so the path is ignored")
	return 0
}

// ingressPath is nil where all paths match.
func ingressPath(how k8s.PathType, path string) *networking.StringMatch {
	switch how {
	case k8s.PathTypeExact:
		return exact(path)
	case k8s.PathTypePrefix:
		return prefix(path)
	}
	if slices.Contains([]string{"", "*", "/*", ".*"}, path) {
		return nil
	}
	for _, end := range []string{".*", "/*"} {
		if before, ok := strings.CutSuffix(path, end); ok {
			return prefix(before)
		}
	}
	return exact(path)
}
