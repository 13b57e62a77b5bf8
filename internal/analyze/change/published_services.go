package change

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/access"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/reach"
)

// guard is what an external request needs in order to arrive. A larger value is stronger.
type guard int

const (
	unguarded guard = iota
	guardUnknownIngress
	guardUnknown
	guardHeader
	guardAddress
	guardFilter
	guardAuthorizer
	guardCertificate
	guardToken
)

var guardTexts = [...]string{
	unguarded:           "without a token",
	guardUnknownIngress: "without a token unless its Ingress requires one",
	guardUnknown:        "without a token unless its gateway requires one",
	guardHeader:         "only with certain headers or parameters",
	guardAddress:        "without a token, but only from certain addresses",
	guardFilter:         "behind a filter that might require a token",
	guardAuthorizer:     "behind external authorization",
	guardCertificate:    "only with a client certificate",
	guardToken:          "only with a token",
}

// publication has the external requests that a change sends to one Service.
type publication struct {
	service *dataplane.Service
	source  result.Source // of a route, or otherwise of the Service
	hosts   sets.Set[string]
	guards  map[string]guard // the weakest for each method and path
	servers sets.Set[appPort]
	// isSuccessor is true if the requests went to a Service that the change removes.
	isSuccessor bool
	// isDirect is true if clients use the Service's own LoadBalancer or NodePort.
	isDirect bool
	// hasIngress is true if an Ingress leads to the Service without a gateway.
	hasIngress bool
}

// appPort is a port of all versions of an application.
type appPort struct {
	namespace, app string
	port           int
}

func appPortOf(pod *dataplane.Pod, port int) appPort {
	return appPort{pod.Namespace, cmp.Or(pod.Labels["app"], pod.Labels["app.kubernetes.io/name"], pod.Workload()), port}
}

// recordPublished notes the Services in the input at which an external request arrives.
func (r *risks) recordPublished(d *reach.Difference) {
	head := r.networks[reach.Head]
	gateway := d.Client.Pods[reach.Head]
	if d.Client.Kind == reach.GatewayClient && (gateway == nil || !isOutsideEntry(head, gateway, d.Request.Entry)) {
		return
	}
	for i := range d.After.Paths {
		p := &d.After.Paths[i]
		svc, server := head.Destination(p), p.Last().Flow.At
		if d.Client.Kind == reach.ExternalClient {
			svc = head.Service(d.Request.Entry.Namespace, d.Request.Entry.Service)
		}
		if !arrivesAtKnownPod(p) || svc == nil || r.selected != nil && !r.selected.has(server) && !r.selected.has(gateway) {
			continue
		}
		found := r.publicationOf(svc, func() result.Source {
			routes := head.GatewayRoutes(gateway)
			if used := slices.IndexFunc(routes, p.UsesRouteOf); used >= 0 {
				return manifestOfRoute(p, routes[used]).Source
			}
			return svc.Ref().Source
		})
		if old := r.networks[reach.Base].Destination(d.Before.Worst); old != nil && !d.Before.AlwaysFails() {
			found.isSuccessor = found.isSuccessor || head.Service(old.Namespace, old.Name) == nil
		}
		found.isDirect = found.isDirect || d.Client.Kind == reach.ExternalClient
		if host := d.Destination.Name(); host != "*" && d.Client.Kind != reach.ExternalClient {
			found.hosts.Insert(host)
		}
		if port := svc.Port(cmp.Or(p.Backend().Port, d.Request.Port)); port != nil {
			found.servers.Insert(appPortOf(server, dataplane.TargetPort(port, server)))
		}
		found.addGuard(&d.Request, guardOf(&d.Request, p, gateway))
	}
}

// manifestOfRoute returns the resource that has a path's route. istiod merges the HTTPRoutes of a host, and names each route after its own.
func manifestOfRoute(p *dataplane.Path, vs *mesh.VirtualService) result.Ref {
	for step := range p.Proxies() {
		selected := step.Envoy.At(calls.Route)
		for i, route := range vs.Spec.GetHttp() {
			if selected != nil && vs.MadeOf != nil && route.GetName() == selected.Name {
				manifest, _ := vs.Route("http", i, "")
				return manifest
			}
		}
	}
	return vs.Ref()
}

func arrivesAtKnownPod(p *dataplane.Path) bool {
	server := p.Last().Flow.At
	return p.Last().Hop == dataplane.Container && !p.Outcome.Failed() && server != nil && !server.Placeholder()
}

// publicationOf calls source only for the first request to a Service.
func (r *risks) publicationOf(svc *dataplane.Service, source func() result.Source) *publication {
	host := r.networks[reach.Head].Host(svc)
	if r.published[host] == nil {
		r.published[host] = &publication{
			service: svc, source: source(), hosts: sets.New[string](), guards: map[string]guard{}, servers: sets.New[appPort](),
		}
	}
	return r.published[host]
}

func (p *publication) addGuard(r *dataplane.Request, needed guard) {
	path, _, _ := strings.Cut(r.Path, "?")
	request := reach.MethodOf(r) + " " + cmp.Or(path, "/")
	if weakest, isKnown := p.guards[request]; !isKnown || needed < weakest {
		p.guards[request] = needed
	}
}

// isOutsideEntry is false for a gateway that only a ClusterIP Service selects, unless an Ingress leads to that Service.
func isOutsideEntry(n *dataplane.Network, gateway *dataplane.Pod, entry dataplane.Entry) bool {
	isFront := func(rule *dataplane.IngressRule) bool {
		return rule.Object.Namespace == entry.Namespace && rule.Backend == entry.Service
	}
	return entry.Exposure > dataplane.ClusterOnly || entry.PodAddress || gateway.Placeholder() || slices.ContainsFunc(n.IngressRules(),
		isFront)
}

// guardOf accepts a nil gateway.
func guardOf(r *dataplane.Request, p *dataplane.Path, gateway *dataplane.Pod) guard {
	hasHeader := slices.ContainsFunc(slices.Collect(maps.Keys(r.Header)), func(name string) bool { return name != "Host" })
	switch summary := reach.Summarize([]dataplane.Path{*p}); {
	case access.HasToken(r):
		return guardToken
	case r.Certificate:
		return guardCertificate
	case summary.Authorized > 0:
		return guardAuthorizer
	case len(summary.Filters) > 0:
		return guardFilter
	case r.Source.Address.IsValid() && r.Source.Address != calls.Caller:
		return guardAddress
	case hasHeader || strings.Contains(r.Path, "?"):
		return guardHeader
	case gateway != nil && gateway.Placeholder():
		return guardUnknown
	}
	return unguarded
}

// firstOutsideRoutes warns of each Service that external clients had no route to. Another name for the same pods and port is
// no new exposure, as with a renamed Service or a canary.
func (r *risks) firstOutsideRoutes() (warnings []result.Warning) {
	if len(r.published) == 0 {
		return nil
	}
	hosts, servers := r.publishedInBase()
	for _, host := range slices.Sorted(maps.Keys(r.published)) {
		if p := r.published[host]; !p.isSuccessor && !hosts.Has(host) && !servers.HasAny(p.servers.UnsortedList()...) {
			warnings = append(warnings, p.warning())
		}
	}
	return warnings
}

// publishedInBase returns the hosts that gateways, Ingresses and load balancers lead to, and the pods behind them.
// It covers only the namespaces of the published Services.
func (r *risks) publishedInBase() (sets.Set[string], sets.Set[appPort]) {
	base, namespaces := r.networks[reach.Base], sets.New[string]()
	for _, p := range r.published {
		namespaces.Insert(p.service.Namespace)
	}
	services := map[string]*dataplane.Service{}
	hosts, servers := sets.New[string](), sets.New[appPort]()
	add := func(svc *dataplane.Service, only int) {
		hosts.Insert(base.Host(svc))
		for _, pod := range base.Backends(svc) {
			for i := range svc.Spec.Ports {
				if port := &svc.Spec.Ports[i]; only == 0 || int(port.Port) == only {
					servers.Insert(appPortOf(pod, dataplane.TargetPort(port, pod)))
				}
			}
		}
	}
	for _, svc := range base.Services() {
		if namespaces.Has(svc.Namespace) {
			services[base.Host(svc)] = svc
		}
		if namespaces.Has(svc.Namespace) && svc.Exposure() > dataplane.ClusterOnly {
			add(svc, 0)
		}
	}
	for _, rule := range base.IngressRules() {
		if svc := rule.Service(); svc != nil && namespaces.Has(svc.Namespace) {
			add(svc, 0)
		}
	}
	clusters := sets.New[string]()
	isWanted := func(cluster string) bool { return services[envoy.ParseClusterName(cluster).Host] != nil }
	for _, gateway := range r.outsideGateways() {
		for entrance := range base.Analyzer.Entrances(base.Envoy(gateway, calls.Direct), isWanted) {
			clusters.Insert(entrance.Clusters...)
		}
	}
	for name := range clusters {
		if cluster := envoy.ParseClusterName(name); isWanted(name) && strings.HasPrefix(name, "outbound|") { // not for AUTO_PASSTHROUGH
			add(services[cluster.Host], cluster.Port)
		}
	}
	return hosts, servers
}

// outsideGateways returns one pod of each gateway of the base that external clients can reach.
func (r *risks) outsideGateways() (gateways []*dataplane.Pod) {
	base := r.networks[reach.Base]
	for _, client := range r.comparison.Clients {
		pod := client.Pods[reach.Base]
		if client.Kind != reach.GatewayClient || pod == nil {
			continue
		}
		isOutside := func(point dataplane.EntryPoint) bool { return isOutsideEntry(base, pod, point.Entry) }
		if base.UsesPodAddress(pod) || slices.ContainsFunc(base.EntryPoints(pod), isOutside) {
			gateways = append(gateways, pod)
		}
	}
	return gateways
}

func (p *publication) warning() result.Warning {
	guards := slices.Collect(maps.Values(p.guards))
	condition := guardTexts[slices.Min(guards)]
	if slices.Min(guards) <= guardUnknown && slices.Max(guards) == guardToken {
		condition = "and only some requests need a token"
	}
	w := result.Warning{Code: result.WarnFirstOutsideRoute, Source: p.source}
	w.Message.Problem = p.service.Namespace + "/" + p.service.Name + " becomes reachable from outside the cluster, " + condition
	switch {
	case p.hosts.Len() > 0:
		w.At = textui.Examples(sets.List(p.hosts), namedInWarning)
	case p.isDirect && p.service.Exposure() == dataplane.NodePort:
		w.At = "a port of every node"
	case p.isDirect:
		w.At = "its own load balancer"
	case p.hasIngress:
		w.At = "the address of its Ingress"
	default:
		w.At = "the gateway's address"
	}
	w.Text = w.Message.Problem + ", at " + w.At + "."
	return w
}
