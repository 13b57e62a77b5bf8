package explain

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/cause"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/resource/credential"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// This file has the rows for Envoy's listeners, routes and clusters.

func noListenerText(t *traced) string {
	switch {
	case t.step.Flow.EastWest:
		return notExposedText(t)
	case t.step.Flow.Tunnel != nil:
		return t.sender() + " uses HBONE, but the proxy of " + t.at() + " does not listen on port 15008"
	}
	return notListeningText(t)
}

func noListenerCauses(t *traced) []result.Cause {
	switch {
	case t.step.Flow.EastWest:
		return t.notExposedAcrossNetworks(t.last, t.end.Path.Backend().Host)
	case t.step.Flow.Tunnel != nil:
		text := "the pods have the label networking.istio.io/tunnel, but their proxy does not set ISTIO_META_ENABLE_HBONE"
		return []result.Cause{{Object: t.causes.Owner(t.step.Flow.At.Pod), Text: text}}
	}
	return afterBypass(notListeningCauses)(t)
}

func noFilterChainText(t *traced) string {
	switch {
	case t.step.Flow.EastWest:
		return notExposedText(t)
	case t.step.Flow.At.IsWaypoint():
		return "waypoint " + t.at() + " closes the connection because it has no filter chain for " + t.called()
	case turnsAway(t.end):
		return misfit(t.end)
	}
	return t.at() + " closes the connection because no filter chain on this port matches it"
}

func noFilterChainCauses(t *traced) []result.Cause {
	if t.step.Flow.EastWest {
		return t.notExposedAcrossNetworks(t.last, t.end.Path.Backend().Host)
	}
	if causes := t.portUnknownToZtunnel(); causes != nil {
		return causes
	}
	return afterBypass(closedCauses)(t)
}

// closedCauses explains why a proxy closes a connection before it reads a request.
func closedCauses(t *traced) (out []result.Cause) {
	switch {
	case turnsAway(t.end):
		out = t.whyMisfit(t.end)
	case t.last.Proxy.Kind == mesh.RouterProxy && t.last.Branch.At(calls.Listener) != nil && t.response().Status == 0:
		out = t.refusedBy(t.end)
	case t.end.Outcome.Flag == "UF" && len(t.end.Rounds) > 1:
		out = t.callersTLS(t.previous())
	default:
		out = t.lastObject(t.last)
	}
	return t.orElse(out, servingGateways)
}

func noRouteText(t *traced) string {
	if routes := t.last.Branch.At(calls.Routes); routes != nil && routes.Message == nil {
		return t.at() + " does not have route configuration " + routes.Name + ". Envoy rejected it, or has not received it yet"
	}
	if t.last.Branch.At(calls.Route) == nil {
		return t.at() + " has no virtual host for " + t.target.virtualHost()
	}
	return t.at() + " has no route for " + credential.MaskQuery(t.target.Path) + " on host " + t.target.virtualHost()
}

func noRouteCauses(t *traced) []result.Cause {
	if t.last.Proxy.Kind != mesh.RouterProxy {
		return t.orElse(t.noMatch(t.last), decidingObject)
	}
	if causes := t.otherServerName(); causes != nil {
		return causes
	}
	return t.orElse(t.unbound(t.last), servingGateways)
}

// otherServerName returns the cause if the SNI selects one Gateway server, and the Host header belongs to another.
func (t *traced) otherServerName() (out []result.Cause) {
	host, routes := t.target.virtualHost(), t.last.Branch.At(calls.Routes)
	if len(t.last.Call.TLS) == 0 || routes == nil || strings.EqualFold(t.last.Call.TLS[0].ServerName, host) {
		return nil
	}
	serves := func(s *scope.Server) bool {
		return slices.ContainsFunc(s.SNIHosts(), func(h string) bool { return cause.Covers(h, host) })
	}
	selected, servers := t.causes.Gateways(t.last.Proxy).RouteServers(routes.Name), t.serversOn(t.last)
	intended := slices.IndexFunc(servers, serves)
	if len(selected) == 0 || intended < 0 || slices.ContainsFunc(selected, serves) {
		return nil
	}
	return []result.Cause{
		{Object: selected[0].Gateway.Ref(), Field: selected[0].Field(), Text: fmt.Sprintf("SNI %s selects this server, which has no routes "+
			"for %s. Browsers send such requests when they reuse an HTTP/2 connection for another host of the same certificate",
			t.last.Call.TLS[0].ServerName, host)},
		{Object: servers[intended].Gateway.Ref(), Field: servers[intended].Field(), Text: "this server handles " + host +
			", but only on connections with a matching SNI. Use one server for both hosts, or a separate certificate for each"},
	}
}

func noClusterText(t *traced) string {
	switch cluster := t.response().Cluster; {
	case t.last.Branch.At(calls.Listener) == nil: // the proxy's own request
		return t.at() + " has no cluster for " + t.upstream()
	case cluster == envoy.UnknownService:
		return "the matching route on " + t.at() + " has an invalid backend reference"
	case envoy.ParseClusterName(cluster).Host == "":
		return t.at() + " has a route to cluster " + cluster + ", which is missing from its configuration"
	}
	return t.at() + " has a route to " + t.upstream() + ", but no cluster for it"
}

func noClusterCauses(t *traced) (out []result.Cause) {
	if cluster := t.response().Cluster; cluster == envoy.UnknownService {
		out = t.refusedBackends(t.last)
	} else {
		out = t.causes.NoCluster(t.last.Proxy, cluster, t.target.Port)
	}
	if dangling(out) {
		return append(out, t.routeSource(t.last)...)
	}
	return t.orElse(out, selectingRoute)
}

// dangling reports whether the main cause is a reference to something that does not exist. Either end can be the one to edit.
func dangling(causes []result.Cause) bool {
	return len(causes) > 0 && slices.Contains([]string{cause.UnknownHost, cause.UnknownPort, cause.UnknownSubset}, causes[0].Word)
}

func selectingRoute(t *traced) []result.Cause { return t.routeSource(t.last) }

func noUpstreamText(t *traced) string { return t.upstream() + " has no healthy endpoints" }

func noUpstreamCauses(t *traced) []result.Cause {
	if out := unaddressed(t.last); len(out) > 0 {
		return out
	}
	return t.orElse(t.causes.NoEndpoints(t.last.Proxy, t.response().Cluster), selectingRoute)
}

// lacksEndpoints reports whether a service has no endpoints to offer, as opposed to a setting that withholds them from a proxy.
// A workload can be scaled to zero on purpose.
func lacksEndpoints(_ *traced, c *result.Cause) bool {
	return !slices.Contains([]string{cause.Distributed, cause.ClusterLocal, cause.NodeLocal}, c.Word) && c.Field != passthroughField
}

func registryOnlyText(t *traced) string {
	return t.at() + " has no configuration for " + t.called() + ", and REGISTRY_ONLY blocks unknown destinations"
}

func registryOnlyCauses(t *traced) []result.Cause {
	return append(t.unrouted(t.last), t.causes.RegistryOnly(t.last.Proxy))
}

func reservedPortText(t *traced) string {
	return fmt.Sprintf("%s closes connections to port %d, which the sidecar itself uses", t.at(), t.last.Port())
}

func reservedPortCauses(t *traced) []result.Cause {
	c := result.Cause{Text: fmt.Sprintf("Istio reserves port %d for the sidecar. Move the application to another port", t.last.Port())}
	if host := cmp.Or(t.end.Path.Backend().Host, t.host); host != "" {
		c.Object = t.serviceRef(t.last.Proxy, host)
		c.Field = "spec.ports"
	}
	return []result.Cause{c}
}

func sniNotResolvedText(t *traced) string {
	return t.at() + " cannot resolve the server name for " + t.upstream() + ", which has resolution DYNAMIC_DNS"
}

func sniNotResolvedCauses(t *traced) []result.Cause {
	route, field := t.chainObject(t.last)
	return []result.Cause{{
		Object: cmp.Or(route, t.serviceRef(t.last.Proxy, envoy.ParseClusterName(t.response().Cluster).Host)), Field: field,
		Text: "istiod adds no DNS lookup to a TLS or TCP route, so the route cannot lead to a DYNAMIC_DNS host. " +
			"Use a waypoint, or list exact hosts with resolution DNS",
	}}
}

func otherHostText(t *traced) string {
	to := envoy.ParseClusterName(t.end.Rounds[0].Branch.Outcome.Cluster).Host
	return fmt.Sprintf("the connection goes to %s instead of %s. The service %[1]s has no IP address, "+
		"so it receives all traffic on port %[3]d that matches no other service", to, t.target.Host, t.target.Port)
}

func otherHostCauses(t *traced) []result.Cause { return takesPort(&t.end.Rounds[0]) }

func protocolText(t *traced) string {
	switch {
	case t.response().Flag == "UPE":
		return t.at() + " uses HTTP/1.1 for " + t.upstream() + ", but gRPC requires HTTP/2"
	case t.end.FailsHandshake():
		return t.at() + " expects plaintext on this port, but " + nameOf(t.previous().Proxy) + " sends TLS"
	case turnsAway(t.end):
		return misfit(t.end)
	}
	return t.at() + " expects HTTP on this port, but receives another protocol"
}

func protocolCauses(t *traced) []result.Cause {
	p, o := t.last.Proxy, t.response()
	switch {
	case o.Flag == "UPE" && p.Kind == mesh.SidecarProxy && envoy.ParseClusterName(o.Cluster).Port != t.target.Port:
		return append(t.speaksHTTP1(p, o.Cluster), t.routeSource(t.last)...)
	case o.Flag == "UPE":
		return t.orElse(t.speaksHTTP1(p, o.Cluster), decidingObject)
	case turnsAway(t.end):
	case p.Kind == mesh.SidecarProxy && !t.end.FailsHandshake():
		listener := t.last.Branch.At(calls.Listener).Name
		return []result.Cause{{Object: t.because(p, "lds", listener), Field: "spec.ports", Text: "the port is declared as HTTP"}}
	case len(t.encryptedToPlain(t.last)) > 0:
		return t.encryptedToPlain(t.last)
	}
	return closedCauses(t)
}

func directResponseText(t *traced) string {
	if location := t.response().Location; location != "" && t.target.gRPC() {
		return t.at() + " redirects the client to " + location + ", but gRPC clients do not follow redirects"
	}
	return t.at() + " responds directly"
}

func directResponseCauses(t *traced) []result.Cause {
	if t.end.Path.Outcome.Failed() {
		return afterBypass(decidingObject)(t)
	}
	return deliveryCauses(t)
}

func faultText(t *traced) string { return "a fault is injected at " + t.at() }

func faultCauses(t *traced) []result.Cause {
	route := t.last.Branch.At(calls.Route)
	if route == nil {
		return decidingObject(t)
	}
	object, field := t.routeObject(t.last, route)
	return []result.Cause{{Object: object, Field: field, Text: "the route injects an abort fault"}}
}

func routingLoopText(t *traced) string { return "a routing loop sends the request back to " + t.at() }

func routingLoopCauses(t *traced) []result.Cause { return t.orElse(selectingRoute(t), decidingObject) }

func redirectLoopText(t *traced) string {
	return t.at() + " redirects the client to " + t.end.Path.Outcome.Location + ", and the redirects never end"
}

func redirectLoopCauses(t *traced) []result.Cause {
	if route := t.last.Branch.At(calls.Route); route != nil && route.Message != nil {
		object, field := t.routeObject(t.last, route)
		return []result.Cause{{Object: object, Field: field, Text: "this route redirects to a URL that is redirected again"}}
	}
	return t.orElse(t.toHTTPS(t.last), decidingObject)
}

func configRejectedText(t *traced) string {
	return "Envoy on " + t.at() + " rejects " + t.step.Rejection.Resource() + ". " + t.step.Rejection.Effect()
}

// withoutListener blames the rejection of a listener for whatever then happens to its requests.
func withoutListener(usual row, step *dataplane.Step) row {
	proxy := step.Flow.At.Proxy()
	return row{
		text: func(t *traced) string {
			return usual.text(t) + ". Envoy on " + nameOf(proxy) + " rejects " + step.Lacking.Resource() + ". " + step.Lacking.Effect()
		},
		causes: func(t *traced) []result.Cause { return t.causes.Rejected(proxy, step.Lacking) },
	}
}

func configRejectedCauses(t *traced) []result.Cause {
	return t.causes.Rejected(t.last.Proxy, t.step.Rejection)
}

func rejectedText(t *traced) string {
	switch o := t.response(); {
	case o.Flag == "UO":
		return "the circuit breaker for " + t.upstream() + " allows no pending requests"
	case o.Flag == "RL":
		return "a local rate limit on " + t.at() + " has no tokens"
	case o.Details == calls.WrongClientCertificate && len(t.end.Rounds) > 1:
		return t.at() + " closes the connection because it does not accept the identity of " + nameOf(t.verifier().Proxy)
	case turnsAway(t.end):
		return misfit(t.end)
	case o.Details == calls.NoClientCertificate:
		return t.at() + " requires a client certificate (simulate one with --client-cert)"
	case o.Details == calls.UpgradeFailed:
		return t.at() + " does not allow an upgrade to " + t.last.Call.Header.Get("Upgrade")
	case t.end.Outcome.Flag == "UF":
		return "the TLS handshake with " + t.at() + " fails"
	case o.Status != 0:
		return directResponseText(t)
	}
	return t.at() + " closes the connection: " + t.response().Details
}

func rejectedCauses(t *traced) []result.Cause {
	switch o := t.response(); {
	case o.Details == "local_rate_limited":
		return t.orElse(rateLimitCauses(t), decidingObject)
	case o.Details == calls.ProxyProtocolTwice:
		return t.causes.ProxyProtocolSources(t.last.Proxy)
	case o.Details == calls.UpgradeFailed:
		text := "Istio enables only WebSocket upgrades; other upgrade types need an EnvoyFilter that adds upgrade_configs"
		return []result.Cause{{Object: t.causes.Owner(t.last.Proxy.Pod), Text: text}}
	case o.Details == calls.WrongClientCertificate && len(t.end.Rounds) > 1:
		return t.orElse(t.trustDomains(t.last.Proxy, t.verifier().Proxy), closedCauses)
	case o.Flag == "UO":
		return t.orElse(slices.DeleteFunc([]result.Cause{trafficLimit(t.last, o.Flag)}, isUnnamed), decidingObject)
	}
	return afterBypass(closedCauses)(t)
}

func rateLimitCauses(t *traced) (out []result.Cause) {
	for _, filter := range dataplane.EnvoyFiltersOf(t.last.Proxy) {
		if strings.Contains(filter.Spec.String(), ".LocalRateLimit") {
			out = append(out, result.Cause{Object: filter.Ref(), Text: "a local rate limit denies all traffic if its max_tokens is 0"})
		}
	}
	return out
}

// rejectsClient reports whether a proxy rejects something that only this client or request does, so that others can succeed.
func rejectsClient(t *traced, c *result.Cause) bool {
	return t.response().Flag != "UO" && t.response().Details != calls.ProxyProtocolTwice && c.Field != "trustDomainAliases"
}

func notModeledText(t *traced) string {
	if t.response().Details == calls.ClientAddress {
		return "depends on the client's IP address, because a policy on " + t.at() + " checks that address (specify it with --client)"
	}
	return dependsOn(t) + ", which is not modeled"
}

func notModeledCauses(t *traced) (out []result.Cause) {
	if t.response().Cluster == envoy.UnknownService {
		return t.unmodeledBackends(t.last)
	}
	if t.response().Details == calls.ClientAddress {
		for _, c := range t.lastObject(t.last) {
			out = append(out, result.Cause{Object: c.Object, Field: "spec.rules", Text: "the policy matches on the client's IP address"})
		}
	}
	return out
}
