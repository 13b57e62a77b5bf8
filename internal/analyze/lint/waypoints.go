package lint

import (
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// waypointRoutes returns the VirtualServices that a waypoint applies to one of its services.
func (p *Pass) waypointRoutes(waypoint *mesh.Proxy, svc *mesh.Service) []*mesh.VirtualService {
	return p.Causes.Scope(waypoint).WaypointRoutes(svc.Host)
}

// waypointCluster returns a waypoint's own cluster for the same service port as an outbound cluster, or "".
func waypointCluster(s *result.Scope, outbound string) string {
	if len(s.WaypointFor) == 0 {
		return ""
	}
	c := envoy.ParseClusterName(outbound)
	for _, isHTTP := range []bool{true, false} {
		if name := envoy.WaypointCluster(c.Port, isHTTP, c.Subset, c.Host); named(s.Resources.CDS, name) != nil {
			return name
		}
	}
	return ""
}

// inlineRouteTargets returns the clusters to which a VirtualService routes requests in one filter chain of a waypoint.
func inlineRouteTargets(chain *result.Part) (clusters []string) {
	for _, to := range chain.To {
		if targets, inline := strings.CutPrefix(to, "inline-route -> "); inline && !chain.By.IsZero() {
			clusters = append(clusters, strings.Split(targets, ",")...)
		}
	}
	return clusters
}

func virtualAddress(waypoint *mesh.Proxy, svc *mesh.Service, port int) netip.AddrPort {
	return netip.AddrPortFrom(dataplane.FirstAddress(svc.AddressesFor(waypoint)), uint16(port))
}

// guardedPorts returns the ports on which a proxy enforces a policy. A waypoint sees service ports instead of target ports.
func guardedPorts(proxy *mesh.Proxy, policy *authorizationPolicy) (out []mesh.ServiceTarget) {
	if proxy.Kind != mesh.WaypointProxy {
		return proxy.Targets
	}
	for _, svc := range proxy.WaypointServices() {
		for _, port := range svc.Ports {
			if scope.AttachesForService(policy.Spec, policy.Namespace, proxy, svc) && !dataplane.IsAgentPort(port.Number) {
				out = append(out, mesh.ServiceTarget{Service: svc, Port: port, TargetPort: port.Number})
			}
		}
	}
	return out
}

// waypointRefusals is like refusals, for connections from ambient workloads through a waypoint.
func (p *Pass) waypointRefusals(waypoint *mesh.Proxy, t *mesh.ServiceTarget) map[string]string {
	out := map[string]string{}
	local := p.ambient().byNamespace[t.Service.Namespace]
	others := sampleCallers(p, waypoint, p.ambient().pods, (*dataplane.Pod).Identity)
	for _, client := range slices.Concat(local[:min(len(local), mostCallers)], others) {
		call := tunneled(client, dataplane.FirstAddress(waypoint.IPs), virtualAddress(waypoint, t.Service, t.Port.Number))
		out[client.Identity()] = p.Ways.Client(waypoint).Follow(call).Worst().Outcome.Details
	}
	return out
}

// waypointProbes returns a request to each port of a service that has a waypoint, from one ambient workload.
func (p *Pass) waypointProbes(view *mesh.View, svc *mesh.Service) (out []probe) {
	g, clients := p.ambient().waypoints[view.ServiceWaypoint(svc).Waypoint], p.ambient().pods
	if local := p.ambient().byNamespace[svc.Namespace]; len(local) > 0 {
		clients = local
	}
	for i := 0; g != nil && len(clients) > 0 && i < len(svc.Ports); i++ {
		out = append(out, probe{group: g, Request: dataplane.Request{
			Source: clients[0].Source(), Scheme: dataplane.SchemeOf(svc.Ports[i].Protocol),
			Host: strings.Replace(svc.Host, "*", calls.Anything, 1), Port: svc.Ports[i].Number,
		}})
	}
	return out
}

// reportTargetPortsAtWaypoint is the reverse of MA1025's usual case: a waypoint sees the port that the client connected to.
func (p *Pass) reportTargetPortsAtWaypoint(g *result.Group, policy *authorizationPolicy, field string, ports []string) {
	waypoint := p.Proxy(g)
	if len(ports) == 0 || len(waypoint.WaypointWorkloads()) > 0 {
		return
	}
	targets := guardedPorts(waypoint, policy)
	for _, t := range targets {
		target := reached(waypoint.View, t.Service, t.Port.Number)
		wrong, right := strconv.Itoa(target), strconv.Itoa(t.Port.Number)
		isServicePort := slices.ContainsFunc(targets, func(other mesh.ServiceTarget) bool { return other.Port.Number == target })
		if slices.Contains(ports, wrong) && !slices.Contains(ports, right) && !isServicePort {
			p.Report(result.Finding{
				Object: policy.Ref(), Field: field + ".ports",
				Message: fmt.Sprintf("%s rule at a waypoint uses target port %s instead of Service port %s", policy.Spec.GetAction(), wrong, right),
				Cause:   "A waypoint evaluates policies against the Service port, so a rule for the target port never matches.",
				Fix:     []result.Fix{{Object: policy.Ref(), Field: field, YAML: "ports: " + list(ports, wrong, right)}},
			}, g)
		}
	}
}

// waypointSuspects is like suspects, for the inline routes of a waypoint.
func (p *Pass) waypointSuspects(s *result.Scope, waypoint *mesh.Proxy) (out []suspect) {
	network := p.Ways.Network()
	pod := network.PodOf(waypoint)
	for _, svc := range waypoint.WaypointServices() {
		routes := p.waypointRoutes(waypoint, svc)
		for i := 0; len(routes) > 0 && i < len(svc.Ports); i++ {
			call := tunneled(pod, pod.Address, virtualAddress(waypoint, svc, svc.Ports[i].Number))
			for _, cluster := range network.Analyzer.TunnelTargets(p.Ways.Client(waypoint), &call) {
				owner := slices.IndexFunc(routes, func(vs *mesh.VirtualService) bool {
					return !leadsSomewhere(s, cluster) &&
						p.destinationOf(&deadEnd{ClusterName: envoy.ParseClusterName(cluster), route: vs.Ref()}).field != ""
				})
				if owner >= 0 {
					out = append(out, suspect{cluster: cluster, route: routes[owner].Ref(), port: svc.Ports[i].Number, scope: s})
				}
			}
		}
	}
	return out
}

// waypointFailure returns the outcome of a request that a waypoint authorizes, and then routes to a missing or empty cluster.
func waypointFailure(s *suspect) calls.Outcome {
	outcome := calls.Outcome{Fate: calls.Refused, Status: http.StatusServiceUnavailable, Flag: "UH", Cluster: s.cluster}
	if named(s.scope.Resources.CDS, s.cluster) == nil {
		if outcome.Flag = "NC"; s.route.Kind != "VirtualService" { // the Gateway API requires this status
			outcome.Status = http.StatusInternalServerError
		}
	}
	if strings.Contains(s.cluster, "|tcp/") || strings.Contains(s.cluster, "|tcp|") {
		outcome.Status = 0
	}
	return outcome
}

// reportGatewaysDeniedByZtunnel is the part of MA1028 for backends in ambient mode.
func (p *Pass) reportGatewaysDeniedByZtunnel() {
	if len(p.ambient().byPolicy) == 0 {
		return
	}
	for r := range p.gatewayProbes {
		for _, e := range p.trace(&r) {
			last := e.Path.Last()
			if !e.Path.Outcome.DeniedByZtunnel || last.Authorization.RequiresMTLS() || !p.whole() && len(last.Authorization.ClientAddresses()) > 0 {
				continue
			}
			if causes := p.Causes.DeniedByZtunnel(last.Authorization); len(causes) > 0 &&
				!p.isUnproven(causes[0].Object, p.Ways.Network().Doubt(&e.Path)) {
				p.Report(result.Finding{
					Object: causes[0].Object, Field: causes[0].Field, Symptom: symptom(e.Outcome), Cause: sentence(causes[0].Text),
					Message: "ztunnel denies requests from the gateway to " + workloadName(last.Flow.At),
				}, r.group).general = 2
			}
		}
	}
}

// reportLiteralTrustDomains is the part of MA1017 for principals that an older istiod rewrites for Envoy, but not for ztunnel (ZT-5).
func (p *Pass) reportLiteralTrustDomains(view *mesh.View, policy *authorizationPolicy, rule int) {
	if view.Behaviours.Ambient.TrustDomains || len(p.ambient().byPolicy[policy.Ref()]) == 0 {
		return
	}
	for i, from := range policy.Spec.GetRules()[rule].GetFrom() {
		field, principals := fmt.Sprintf("spec.rules[%d].from[%d].source", rule, i), from.GetSource().GetPrincipals()
		for _, principal := range principals {
			domain, path, _ := strings.Cut(principal, "/")
			isAlias := domain == "cluster.local" || slices.Contains(view.Config.GetTrustDomainAliases(), domain)
			if actual := view.Config.GetTrustDomain() + "/" + path; isAlias && path != "" && !slices.Contains(principals, actual) {
				p.Report(result.Finding{
					Object: policy.Ref(), Field: field + ".principals",
					Message: "principal " + principal + " matches no client in this mesh when ztunnel enforces the policy",
					Cause: "In Istio " + view.Version.String() + ", ztunnel does not treat " + domain +
						" as an alias of the mesh's trust domain, although sidecars do." + didYouMean(actual),
					Fix: []result.Fix{{Object: policy.Ref(), Field: field, YAML: "principals: " + list(principals, principal, actual)}},
				})
			}
		}
	}
}

// reportAmbientServicePorts is the part of MA1025 for workloads in ambient mode.
func (p *Pass) reportAmbientServicePorts(policy *authorizationPolicy, field string, ports []string) {
	for _, pod := range p.ambient().byPolicy[policy.Ref()] {
		p.servicePort(workloadName(pod), p.ambient().targets[pod], policy, field, ports)
	}
}
