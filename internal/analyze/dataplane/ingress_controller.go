package dataplane

import (
	"cmp"
	"net/http"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/utils/ptr"

	"github.com/mesh-audit/mesh-audit/audit/calls"
	"github.com/mesh-audit/mesh-audit/audit/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/shared/edge"
)

const releaseLabel = "app.kubernetes.io/instance"

// ingressRoute is a path of an Ingress whose backend is in the input.
type ingressRoute struct {
	ingress           *snapshot.Routing
	release           string // that installs its class; can be empty
	field, host, path string
	service           *Service
	port              edge.Port
}

func (n *Network) ingressRoutes() (routes []ingressRoute) {
	snap := n.Mesh.Snapshot.In(n.cluster)
	for i := range snap.Routing {
		o := &snap.Routing[i]
		spec, isIngress := o.Spec.(*networkingv1.IngressSpec)
		if !isIngress || snap.EdgeAnnotationsUnread {
			continue
		}
		class, release := cmp.Or(o.Annotations["kubernetes.io/ingress.class"], ptr.Deref(spec.IngressClassName, "")), ""
		if defined := snapshot.Find(snap.Routing, snapshot.Key{Kind: "IngressClass", Name: class}); defined != nil {
			classSpec, _ := defined.Spec.(*networkingv1.IngressClassSpec)
			class, release = classSpec.Controller, defined.Labels[releaseLabel]
		}
		add := func(field, host, path string, backend *networkingv1.IngressBackend) {
			if backend == nil || backend.Service == nil || n.Service(o.Namespace, backend.Service.Name) == nil {
				return
			}
			svc, wanted := n.Service(o.Namespace, backend.Service.Name), backend.Service.Port
			if j := slices.IndexFunc(svc.Spec.Ports, func(p corev1.ServicePort) bool {
				return p.Port == wanted.Number || wanted.Name != "" && p.Name == wanted.Name
			}); j >= 0 {
				port := edge.Port{ServicePort: &svc.Spec.Ports[j], Service: svc.Annotations, Ingress: o.Annotations, Class: class}
				routes = append(routes, ingressRoute{o, release, field, host, path, svc, port})
			}
		}
		add("spec.defaultBackend", "", "", spec.DefaultBackend)
		for _, rule := range spec.Rules {
			for _, path := range ptr.Deref(rule.HTTP, networkingv1.HTTPIngressRuleValue{}).Paths {
				add("spec.rules", rule.Host, path.Path, &path.Backend)
			}
		}
	}
	return routes
}

// IngressRequests returns the requests that the ingress controllers in the input forward to the backends of Ingresses.
// It omits those with TLS, whose Host header no sidecar reads.
func (n *Network) IngressRequests() (list []SystemRequest) {
	controllers := map[[2]string]*Pod{}
	for _, route := range n.ingressRoutes() {
		name, upstream := edge.Controller(route.port)
		scheme := map[string]Scheme{"": HTTP, "http": HTTP, "grpc": GRPC}[strings.ToLower(upstream.Protocol)]
		if name == "" || scheme == "" || route.service.Placeholder() || len(n.Mesh.Views) == 0 {
			continue
		}
		key := [2]string{name, route.release}
		if _, known := controllers[key]; !known {
			controllers[key] = n.findController(name, route.release)
		}
		if pod := controllers[key]; pod != nil {
			r := n.upstreamRequest(&route, upstream)
			r.Scheme, r.Source = scheme, pod.Source()
			r.Source.System = SystemClient(pod.Namespace + "/" + pod.Workload())
			list = append(list, SystemRequest{
				Request: r, Object: route.ingress.Ref(), Field: route.field, Target: cmp.Or(route.host, "*") + route.path, Service: route.service.Name,
			})
		}
	}
	return list
}

// findController returns a pod of an ingress controller, or nil unless exactly one workload matches.
func (n *Network) findController(name, release string) (found *Pod) {
	for _, pod := range n.firstReplicas() {
		if cmp.Or(pod.Labels["app.kubernetes.io/name"], pod.Labels["app"]) != name || release != "" && pod.Labels[releaseLabel] != release ||
			!slices.Contains([]string{"", "controller", "app"}, pod.Labels["app.kubernetes.io/component"]) {
			continue
		}
		if found != nil {
			return nil
		}
		found = pod
	}
	return found
}

func (n *Network) upstreamRequest(route *ingressRoute, upstream edge.Upstream) Request {
	svc := route.service
	r := Request{Host: n.Host(svc), Port: int(route.port.Port), Path: cmp.Or(route.path, "/")}
	if i := strings.IndexAny(r.Path, "(*[$"); i > 0 { // the literal start of a regular expression
		r.Path = strings.TrimSuffix(r.Path[:i], ".")
	}
	public := cmp.Or(strings.Replace(route.host, "*", calls.Anything, 1), calls.Unknown)
	variables := strings.NewReplacer("$service_name", svc.Name, "$namespace", svc.Namespace, "$service_port", strconv.Itoa(r.Port),
		"$host", public)
	if upstream.Host != "" || !upstream.DropsHost {
		r.Header = http.Header{"Host": {cmp.Or(variables.Replace(upstream.Host), public)}}
	}
	if pods := n.Backends(svc); !upstream.ClusterIP && len(pods) > 0 && targetPort(route.port.ServicePort, pods[0]) != 0 {
		r.Host, r.Port = pods[0].Workload()+"."+pods[0].Namespace+podDomain, targetPort(route.port.ServicePort, pods[0])
	}
	return r
}
