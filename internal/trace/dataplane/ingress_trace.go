package dataplane

import (
	"cmp"
	"maps"
	"net/http"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/edge"
	"github.com/mesh-audit/mesh-audit/internal/resource/hostname"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
)

// traceFromIngress traces a request from whatever serves its host and path in this revision. DNS is assumed to follow.
func (n *Network) traceFromIngress(r Request) (paths []Path) {
	first := &Step{Hop: Ingress, Flow: &Flow{Call: r.Call(), Request: &r, At: n.Pod(r.Source)}}
	end := func(reason Reason, details string) []Path {
		first.Outcome = outcomeFor(reason)
		first.Outcome.Details = details
		return []Path{{Share: 1, Steps: []*Step{first}, Outcome: first.Outcome}}
	}
	rule := n.MatchIngress(&r)
	if rule == nil || rule.Host != r.Host && rule.Object.Namespace != r.Entry.Namespace { // the host can have moved to a Gateway
		paths, bypasses := n.traceToAnyGateway(r)
		switch {
		case paths != nil && !bypasses:
			return paths
		case n.Inventory().HasForeignRoute(r.Host, r.Entry.Namespace, r.Entry.Service) && (rule == nil || rule.Backend != r.Entry.Service):
			return end(ServiceNotInInput, foreignRouteDoubt)
		case rule != nil:
		case bypasses:
			return end(ServiceNotInInput, "whether DNS points to the gateway's own load balancer, because no Ingress rule matches")
		case n.routedOutsideInput(r.Host):
			return end(ServiceNotInInput, "whether a gateway outside the input accepts the host's route, because no Ingress rule matches")
		default:
			return end(NoGateway, "no Ingress rule matches this host and path")
		}
	}
	first.Object = rule.Object
	key := snapshot.Key{Kind: "Service", Namespace: rule.Object.Namespace, Name: rule.Backend}
	switch backend := "the Ingress's backend Service " + key.Namespace + "/" + key.Name; {
	case rule.Pod == nil && !rule.IsBalancer() && (rule.Class != r.Entry.IngressClass || first.Flow.At == nil):
		return end(ServiceNotInInput, "the controller of Ingress class "+strconv.Quote(rule.Class)+", which is not in the input or not modeled")
	case rule.Conditional && !r.Entry.Conditional:
		return end(ServiceNotInInput, "whether clients meet the conditions in the Ingress's annotations")
	case rule.Status >= http.StatusBadRequest:
		return end(NoGateway, "the load balancer responds with status "+strconv.Itoa(rule.Status))
	case rule.Status != 0:
		paths = end("", "")
		paths[0].Outcome.Reason, paths[0].Outcome.Status = DirectResponse, rule.Status
		return paths
	case rule.Backend == "":
		return end(ServiceNotInInput, "the Ingress's action, which names no Service")
	case rule.port == nil && rule.service != nil && rule.service.IsAlias(): // not modeled
		return end("", "")
	case rule.service == nil && !n.Inventory().Object(key).Missing(),
		rule.service != nil && rule.service.Placeholder() && rule.port == nil:
		return end(ServiceNotInInput, backend+", which is not in the input")
	case rule.service == nil:
		return end(NoSuchHost, backend+" does not exist")
	case rule.port == nil:
		return end(NoServicePort, backend+" has no port "+rule.Port)
	case rule.lacksNodePort() && r.Entry.Exposure >= NodePort:
		return end(NoEndpoints, "the load balancer targets nodes, but "+backend+" has no node ports")
	case r.Entry.Public && rule.listener.Scheme == edge.Internal && !r.Source.Address.IsPrivate():
		return end(NotExposed, "the load balancer is internal")
	case rule.IsBalancer(), rule.Pod.IsGateway():
		paths = n.traceFromBalancer(rule, r)
	default:
		upstream, modeled := n.UpstreamRequest(rule, r)
		if !modeled {
			return end("", "")
		}
		paths, _ = n.traceOnce(upstream) // the controller is in this mesh
	}
	for i := range paths {
		paths[i].Steps = slices.Insert(paths[i].Steps, 0, first)
	}
	return paths
}

// traceFromBalancer also traces a request from an ingress controller that is not in the input.
func (n *Network) traceFromBalancer(rule *IngressRule, r Request) []Path {
	gateway := rule.Pod
	if own := n.Pod(r.Source); own.IsGateway() && slices.Contains(n.Backends(rule.service), own) {
		gateway = own
	}
	r.Source = Source{External: true, Address: cmp.Or(r.Source.Address, calls.Caller)}
	balancer := Balancer{Listener: rule.listener, HidesClient: rule.listener.HTTP}
	if !rule.IsBalancer() {
		balancer.Listener = edge.Listener{TerminatesTLS: true, HTTP: true, Reencrypts: rule.scheme().IsTLS()}
		r.Host, r.Path = rule.upstreamHost(r.Host), rule.rewrite(r.Path)
	}
	flow := &Flow{Call: r.Call(), Request: &r, At: gateway}
	flow.Via, r.Port, r.Entry = calls.Direct, int(rule.port.Port), Entry{Namespace: rule.Object.Namespace, Service: rule.Backend}
	if flow.Header = (http.Header{}); r.Scheme.IsTLS() {
		flow.Header.Set("X-Forwarded-Proto", "https")
	}
	maps.Copy(flow.Header, r.Call().Header)
	if balancer.forward(flow); gateway == nil {
		return n.trace(Ingress, flow.to(netip.AddrPortFrom(ExternalAddress, uint16(r.Port))))
	}
	return n.trace(NetworkPolicy, flow.to(netip.AddrPortFrom(gateway.Address, uint16(TargetPort(rule.port, gateway)))))
}

// UpstreamRequest returns the request that an ingress controller forwards, or false if that is unknown.
func (n *Network) UpstreamRequest(rule *IngressRule, r Request) (Request, bool) {
	svc, upstream, scheme := rule.service, rule.upstream, rule.scheme()
	if rule.Pod == nil || rule.Pod.IsGateway() || rule.port == nil || svc.Placeholder() ||
		!slices.Contains([]Scheme{HTTP, HTTPS, GRPC, GRPCS}, scheme) {
		return r, false
	}
	next := Request{
		Source: rule.Pod.Source(), Scheme: scheme, Host: n.Host(svc), Port: int(rule.port.Port),
		Method: r.Method, Path: rule.rewrite(r.Path), Header: http.Header{},
	}
	maps.Copy(next.Header, r.Header)
	if next.Header.Del("Host"); upstream.Host != "" || !upstream.DropsHost {
		next.Header.Set("Host", rule.upstreamHost(r.Host))
	}
	if pods := n.Backends(svc); !upstream.ClusterIP && len(pods) > 0 && TargetPort(rule.port, pods[0]) != 0 {
		next.Host, next.Port = pods[0].PodHost(), TargetPort(rule.port, pods[0])
	}
	return next, true
}

func (rule *IngressRule) scheme() Scheme {
	return Scheme(strings.ToLower(cmp.Or(rule.upstream.Protocol, "http")))
}

func (rule *IngressRule) upstreamHost(host string) string {
	return strings.NewReplacer("$service_name", rule.Backend, "$namespace", rule.Object.Namespace,
		"$service_port", strconv.Itoa(int(rule.port.Port)), "$host", host, "$http_host", host, "$best_http_host", host).
		Replace(cmp.Or(rule.upstream.Host, host))
}

// traceToAnyGateway returns the best result of the gateways that route a request without an Ingress, or nil.
// bypasses reports that the gateway still has an Ingress, and that its own load balancer is not new. DNS can point to either.
func (n *Network) traceToAnyGateway(r Request) (best []Path, bypasses bool) {
	former := n.Service(r.Entry.Namespace, r.Entry.Service)
	for gateway, point := range n.GatewayEntryPoints {
		svc := n.In(gateway.Cluster).Service(point.Namespace, point.Service)
		fronted := slices.ContainsFunc(n.IngressRules(), func(rule *IngressRule) bool { return rule.ToGateway && rule.service == svc })
		if point.Port%1000 != 80 && point.Port%1000 != 443 || (svc == former || fronted) && point.Exposure < LoadBalancer {
			continue
		}
		direct := r.withTLS(point.Port%1000 == 443) // either scheme will do: TLS can end outside the input
		direct.Source, direct.Entry, direct.Port = gateway.Source(), point.Entry, point.Port
		direct.Source.Address = cmp.Or(r.Source.Address, calls.Caller)
		paths, _ := n.traceOnce(direct) // an external client always exists
		worst := Worst(paths)
		routed := worst.Backend().Host != "" || !worst.Outcome.Failed() && worst.Outcome.Reason != RedirectedToHTTPS
		if routed && (best == nil || worst.Outcome.Verdict() < Worst(best).Outcome.Verdict()) {
			best, bypasses = paths, fronted && svc == former && r.Entry.Exposure == LoadBalancer
		}
	}
	return best, bypasses
}

const foreignRouteDoubt = "a route or target group that another controller or an unrendered chart provides"

// routedOutsideInput reports whether a host has a route that no gateway in the input serves.
func (n *Network) routedOutsideInput(host string) bool {
	covers := func(pattern string) bool { return hostname.Within(host, pattern) }
	hasPods := slices.ContainsFunc(n.Pods(), (*Pod).IsGateway) || n.Inventory().Complete()
	isOutside := func(gateway string) bool {
		namespace, name, _ := strings.Cut(gateway, "/")
		return gateway != "mesh" &&
			(!hasPods || n.Inventory().Object(snapshot.Key{Kind: "Gateway", Namespace: namespace, Name: name}).Presence == inventory.Unknown)
	}
	return len(n.Mesh.Views) > 0 && slices.ContainsFunc(n.Mesh.Views[0].VirtualServices, func(vs *mesh.VirtualService) bool {
		return slices.ContainsFunc(vs.Spec.GetHosts(), covers) && slices.ContainsFunc(vs.Spec.GetGateways(), isOutside)
	}) || slices.ContainsFunc(n.Inventory().ChartRoutes(), covers) ||
		slices.ContainsFunc(n.Mesh.Idle, func(idle result.Idle) bool {
			route := snapshot.Find(n.Mesh.Snapshot.Routing, inventory.KeyOf(idle.Object))
			return route != nil && route.Kind == "HTTPRoute" && slices.ContainsFunc(route.Hostnames(), covers)
		})
}

// withTLS returns an HTTP or gRPC request for the default port, with or without TLS.
func (r *Request) withTLS(tls bool) Request {
	next, plain, secure := *r, HTTP, HTTPS
	if r.Scheme.IsGRPC() {
		plain, secure = GRPC, GRPCS
	}
	if next.Scheme, next.Port = plain, 80; tls {
		next.Scheme, next.Port = secure, 443
	}
	return next
}
