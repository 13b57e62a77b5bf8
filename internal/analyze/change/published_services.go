package change

import (
	"cmp"
	"context"
	"maps"
	"regexp"
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/lists"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/reach"
)

// This file warns of each pair of a public host and a Service that a change connects, or whose guard it weakens.
// It traces all requests for a changed host in both meshes, through every public gateway, Ingress and load balancer.

// outsideHost is a host or wildcard of a gateway or an Ingress. The exposed Services of one namespace count as one host without a name.
type outsideHost struct{ name, namespace string }

func outsideHostOf(d *reach.Destination) outsideHost {
	if client := d.Client(); client != nil && client.Kind == reach.ExternalClient {
		return outsideHost{namespace: d.Request.Entry.Namespace}
	}
	return outsideHost{name: d.Name()}
}

// publication has the requests for one public host that one mesh routes to one Service.
type publication struct {
	service  *dataplane.Service
	source   result.Source // of a route, or otherwise of the Service
	address  string        // the host, or a phrase if clients can use any
	callHost string        // as in the report's requests
	arrivals []arrival
	// routePaths are the paths that the routes spell out. Any other path of an arrival can be an example for a pattern.
	routePaths []string
	// servers identify the application behind the Service.
	servers sets.Set[appPort]
	// sharesWith has the other Services that get a share of the same requests.
	sharesWith sets.Set[string]
	// unknowns are the parts of the path that the input lacks, and that might require a token.
	unknowns []string
	// isAssumed is true if the input lacks the Service, so that its name can be a mistake.
	isAssumed bool
	// isBroken is true if a request fails for another reason than a denial, or if its outcome is unknown.
	isBroken bool
	// wasDenied is true if the base routes one of the requests, and then denies it.
	wasDenied bool
}

// publications are those of one host in one mesh, by the host of the Service.
type publications map[string]*publication

func (list publications) of(n *dataplane.Network, svc *dataplane.Service) *publication {
	host := n.Host(svc)
	if list[host] == nil {
		name := appPort{namespace: svc.Namespace, app: rolloutSuffix.ReplaceAllString(svc.Name, "")}
		list[host] = &publication{service: svc, servers: sets.New(name), sharesWith: sets.New[string](), isAssumed: svc.Placeholder()}
	}
	return list[host]
}

// rolloutSuffix ends the names of the Services that Flagger creates, and the usual ones for Argo Rollouts.
var rolloutSuffix = regexp.MustCompile(`-(canary|primary|stable|preview|active)$`)

// appPort is a port of all versions of an application.
type appPort struct {
	namespace, app string
	port           int
}

func appPortOf(pod *dataplane.Pod, port int) appPort {
	return appPort{pod.Namespace, cmp.Or(pod.Labels["app"], pod.Labels["app.kubernetes.io/name"], pod.Workload()), port}
}

// add records the path of a request for a Service port, and reports whether the request arrives.
func (p *publication) add(n *dataplane.Network, r *dataplane.Request, path *dataplane.Path, number int) bool {
	pods := slices.DeleteFunc(n.Backends(p.service), func(pod *dataplane.Pod) bool { return pod.Placeholder() })
	if port := p.service.Port(number); port != nil {
		for _, pod := range pods {
			p.servers.Insert(appPortOf(pod, dataplane.TargetPort(port, pod)))
		}
	}
	if path.Outcome.Failed() || path.Last().Hop != dataplane.Container && len(pods) > 0 {
		p.isBroken = p.isBroken || !path.IsDenied()
		return false
	}
	if len(pods) == 0 {
		p.unknowns = lists.AppendNew(p.unknowns, unknownPods)
	}
	p.arrivals = append(p.arrivals, arrivalOf(r, path))
	p.routePaths = lists.AppendNew(p.routePaths, path.RoutePath())
	return true
}

// outsideRoutes needs the requests of the report, because it omits the access that they already state.
func (r *risks) outsideRoutes(ctx context.Context, d *result.Diff) []result.Warning {
	hosts, destinations := r.changedHosts.Union(r.hostsOfNewIngresses()), map[outsideHost][]*reach.Destination{}
	for _, destination := range r.comparison.OutsideDestinations() {
		host := outsideHostOf(destination)
		destinations[host] = append(destinations[host], destination)
		becomesPublic := !r.isPublic(reach.Base, destination) && r.isPublic(reach.Head, destination)
		if becomesPublic || destination.HasAvoidableRule {
			hosts.Insert(host)
		}
	}
	var found []result.Warning
	hasUnreadInput := !r.canCheckDeclarations()
	addresses := map[string][]publicAddress{} // by problem
	byName := func(a, b outsideHost) int {
		return cmp.Or(cmp.Compare(a.name, b.name), cmp.Compare(a.namespace, b.namespace))
	}
	for _, host := range slices.SortedFunc(maps.Keys(hosts), byName) {
		sides := [2]publications{{}, {}}
		for _, destination := range destinations[host] {
			r.traceDestination(ctx, destination, sides)
		}
		r.traceIngresses(ctx, host.name, sides)
		for _, name := range slices.Sorted(maps.Keys(sides[reach.Head])) {
			p := sides[reach.Head][name]
			earlier := r.predecessorsOf(p, sides)
			if hasUnreadInput {
				if len(earlier) > 0 || p.wasDenied || !hasEditedInput(d, p.source) { // the head might only lack a guard or a route
					continue
				}
				p.unknowns = append(p.unknowns, unknownInput)
			}
			problem := p.problem(earlier, d)
			if problem == "" {
				continue
			}
			if addresses[problem] == nil {
				message := result.GapMessage{Problem: problem}
				found = append(found, result.Warning{Code: result.WarnFirstOutsideRoute, Source: p.source, Message: message})
			}
			addresses[problem] = lists.AppendNew(addresses[problem], p.addresses()...)
		}
	}
	for i := range found {
		w := &found[i]
		w.At, w.Hosts = describeAddresses(addresses[w.Message.Problem])
		w.Text = w.Message.Problem + ", at " + w.At + "."
	}
	slices.SortStableFunc(found, func(a, b result.Warning) int { return cmp.Compare(a.Text, b.Text) })
	return found
}

func hasEditedInput(d *result.Diff, source result.Source) bool {
	return slices.ContainsFunc(d.Inputs, func(in result.Input) bool { return in.Head.Source == source && in.Change != result.InputUnread })
}

// isPublic assumes that a gateway is public if the input lacks its Service, or if one mesh lacks the annotations of load balancers.
func (r *risks) isPublic(side int, d *reach.Destination) bool {
	entry, cluster := d.Request.Entry, d.Request.Entry.Cluster
	if d.Client().Kind == reach.GatewayClient {
		gateway := d.Client().Pods[side]
		if gateway == nil || gateway.Placeholder() || entry.PodAddress {
			return gateway != nil
		}
		cluster = gateway.Cluster
	}
	for _, network := range r.networks {
		if network.Mesh.Snapshot.In(cluster).EdgeAnnotationsUnread {
			return entry.Exposure > dataplane.ClusterOnly
		}
	}
	return r.networks[side].In(cluster).IsPublic(entry, d.Request.Port, d.Name())
}

// traceDestination adds the requests for a gateway's host or an exposed Service, in each mesh in which it is public.
func (r *risks) traceDestination(ctx context.Context, d *reach.Destination, sides [2]publications) {
	isPublic := [2]bool{r.isPublic(reach.Base, d), r.isPublic(reach.Head, d)}
	if isPublic == [2]bool{} {
		return
	}
	for _, t := range r.comparison.OutsideRequests(ctx, d) {
		if isPublic[reach.Base] {
			r.addPaths(reach.Base, d, t, sides[reach.Base])
		}
		if !isPublic[reach.Head] {
			continue
		}
		reached := r.addPaths(reach.Head, d, t, sides[reach.Head])
		wasDenied := isPublic[reach.Base] && isDeniedOnRoute(dataplane.Worst(t.Paths[reach.Base]))
		for _, name := range reached {
			p := sides[reach.Head][name]
			p.sharesWith.Insert(reached...)
			p.wasDenied = p.wasDenied || wasDenied
		}
	}
}

// isDeniedOnRoute is false for a host without routes, which a gateway's policy can also deny.
func isDeniedOnRoute(p *dataplane.Path) bool {
	for step := range p.Proxies() {
		return p.IsDenied() && (step.Envoy.At(calls.Route) != nil || p.Backend().Host != "")
	}
	return p.IsDenied()
}

// addPaths returns the hosts of the Services at which a request arrives.
func (r *risks) addPaths(side int, d *reach.Destination, t *reach.Trace, list publications) (reached []string) {
	n, gateway := r.networks[side], d.Client().Pods[side]
	for i := range t.Paths[side] {
		path := &t.Paths[side][i]
		svc := n.Destination(path)
		if gateway == nil {
			svc = n.Service(d.Request.Entry.Namespace, d.Request.Entry.Service)
		} else if path.Backend().Host == "" {
			continue
		}
		isSelected := side == reach.Base || r.selected == nil || r.selected.has(path.Last().Flow.At) || r.selected.has(gateway)
		if svc == nil || !isSelected {
			continue
		}
		p := list.of(n, svc)
		if !p.add(n, &t.Request, path, cmp.Or(path.Backend().Port, d.Request.Port)) {
			continue
		}
		reached = append(reached, n.Host(svc))
		if d.Pattern != "" && t.Request.Host != d.Request.Host {
			p.arrivals[len(p.arrivals)-1].host = t.Request.Host
		}
		if gateway != nil && gateway.Placeholder() {
			p.unknowns = lists.AppendNew(p.unknowns, unknownGateway)
		}
		if p.address == "" {
			p.address, p.callHost, p.source = addressOf(d, svc), d.Name(), sourceOfRoute(n, gateway, path, svc)
		}
	}
	return reached
}

func addressOf(d *reach.Destination, svc *dataplane.Service) string {
	switch isDirect := d.Client().Kind == reach.ExternalClient; {
	case isDirect && svc.Exposure() == dataplane.NodePort:
		return "a port of every node"
	case isDirect:
		return "its own load balancer"
	case d.Name() == "*":
		return "the gateway's address"
	}
	return d.Name()
}

// sourceOfRoute returns the manifest with a path's route, or otherwise that of the Service. The gateway can be nil.
func sourceOfRoute(n *dataplane.Network, gateway *dataplane.Pod, p *dataplane.Path, svc *dataplane.Service) result.Source {
	routes := n.GatewayRoutes(gateway)
	if used := slices.IndexFunc(routes, p.UsesRouteOf); used >= 0 {
		return manifestOfRoute(p, routes[used]).Source
	}
	return svc.Ref().Source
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

// predecessorsOf returns the publications of the base that one of the head continues: that of the same application,
// one with which it splits requests, as a canary does, and that of a removed Service whose main path it takes over.
func (r *risks) predecessorsOf(p *publication, sides [2]publications) (earlier []*publication) {
	for name, old := range sides[reach.Base] {
		isRemoved := r.networks[reach.Head].Service(old.service.Namespace, old.service.Name) == nil
		takesOver := isRemoved && len(old.arrivals) > 0 && len(onPath(p.arrivals, old.arrivals[0].path)) > 0
		if takesOver || p.sharesWith.Has(name) || old.servers.HasAny(p.servers.UnsortedList()...) {
			earlier = append(earlier, old)
		}
	}
	return earlier
}

// problem returns the start of the warning for a publication of the head, or "" if the change exposes nothing that needs one.
func (p *publication) problem(earlier []*publication, d *result.Diff) string {
	var before []arrival
	wasBroken := false
	for _, old := range earlier {
		before = append(before, old.arrivals...)
		wasBroken = wasBroken || old.isBroken
	}
	name := p.service.Namespace + "/" + p.service.Name
	if p.isAssumed {
		name += ", if it exists,"
	}
	isOpened := len(before) == 0 && !wasBroken || len(before) > 0 && isWeaker(p.arrivals, before)
	gainsBypass := hasBypass(p.arrivals) && !hasBypass(before)
	isAdmitted := func(c result.CallChange) bool { return c.Host == p.callHost && c.Admitted() }
	isStated := (p.wasDenied || len(before) > 0) && slices.ContainsFunc(d.Calls, isAdmitted)
	switch {
	case len(p.arrivals) == 0:
	case isOpened && (gainsBypass || !isStated):
		return name + " becomes reachable from outside the cluster, " + p.condition()
	case gainsBypass:
		return name + " has a policy that external clients avoid " + withPort
	}
	return ""
}
