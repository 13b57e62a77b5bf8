package lint

import (
	"fmt"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/cause"
	"github.com/mesh-audit/mesh-audit/internal/analyze/explain"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/follow"
)

var failsAtGateway = &Rule{
	ID: "MA1027", Name: "fails-at-gateway", Severity: result.SeverityError, Since: "0.1.0",
	Needs: []string{"VirtualService", "Gateway", "DestinationRule", "Service", "ServiceEntry", "Pod"},
	Run: func(p *Pass) {
		checks := map[gatewayRoute]*gatewayRouteCheck{}
		ofGateways := map[string]bool{}
		var toGateways xdslist.Filter
		for s, at := range p.scopes() {
			if at.Kind != mesh.SidecarProxy {
				continue
			}
			isGateway := func(to string) bool {
				if _, known := ofGateways[to]; !known {
					ofGateways[to] = p.toGateway(at.View, to)
				}
				return ofGateways[to]
			}
			var routes []*gatewayRouteCheck
			for _, r := range p.routingResources(s) {
				leadsToGateway := func(part *result.Part) bool {
					return slices.Contains(routing, part.By.Kind) && p.called(part, r.Name) && slices.ContainsFunc(part.To, isGateway)
				}
				for _, part := range toGateways.Select(r, leadsToGateway) {
					for _, to := range part.To {
						if !isGateway(to) {
							continue
						}
						cluster := strings.TrimPrefix(to, "cluster ")
						route := gatewayRoute{idOfPart(r, part), part.By, cluster, ruleOf(s, cluster)}
						check := checks[route]
						if check == nil {
							check = &gatewayRouteCheck{gatewayRoute: route, failedScopes: map[*finding]int{}}
							checks[route] = check
						}
						if check.scopes < mostJudged {
							routes = append(routes, check)
						} else {
							check.extendFindings(p.groups[s.ID])
						}
					}
				}
			}
			if len(routes) > 0 {
				p.checkGatewayRoutes(at, routes, p.groups[s.ID])
			}
		}
	},
}

// gatewayRoute is a sidecar's virtual host or filter chain that sends requests to the cluster of a gateway.
type gatewayRoute struct {
	partID
	owner   result.Ref
	cluster string
	rule    string // the DestinationRule with which the sidecar connects to the gateway
}

// gatewayRouteCheck has the results of a route in the first scopes that have it.
type gatewayRouteCheck struct {
	gatewayRoute
	scopes       int
	failedScopes map[*finding]int
}

// extendFindings adds the proxies of an unchecked scope to the findings that all checked scopes have.
func (c *gatewayRouteCheck) extendFindings(groups []*result.Group) {
	for found, scopes := range c.failedScopes {
		if scopes < c.scopes {
			continue
		}
		for _, g := range groups {
			found.touched[g] = true
		}
	}
}

// toGateway reports the cluster of a service of gateways.
func (p *Pass) toGateway(view *mesh.View, cluster string) bool {
	return slices.ContainsFunc(view.ServicesByHost(envoy.ParseClusterName(strings.TrimPrefix(cluster, "cluster ")).Host), p.ofGateway)
}

func (p *Pass) checkGatewayRoutes(at *mesh.Proxy, routes []*gatewayRouteCheck, groups []*result.Group) {
	byCluster := map[string]map[partID][]calls.Entrance{}
	for _, route := range routes {
		if !p.mayTrace() {
			return
		}
		route.scopes++
		if byCluster[route.cluster] == nil {
			byCluster[route.cluster] = p.entrancesByPart(at, route.cluster)
		}
		p.checkGatewayRoute(at, route, byCluster[route.cluster][route.partID], groups)
	}
}

// checkGatewayRoute reports the requests of a route that fail at the gateway or after it.
// It tries every exact server name of a filter chain, because each has its own route at the gateway.
func (p *Pass) checkGatewayRoute(at *mesh.Proxy, route *gatewayRouteCheck, entrances []calls.Entrance, groups []*result.Group) {
	hasArrived := false
	for i := range entrances {
		tls := entrances[i].Call.TLS
		if hasArrived && (len(tls) == 0 || strings.HasPrefix(tls[0].ServerName, calls.Anything)) {
			continue
		}
		call, worst := p.firstToGateway(at, &route.gatewayRoute, entrances[i:i+1])
		if worst == nil {
			continue
		}
		hasArrived = true
		works := worst.Outcome.Fate < calls.Refused || worst.Last().Branch.Outcome.Status == http.StatusForbidden
		if !works && p.ask(at.View) {
			p.reportAtGateway(at, route, &call, worst, groups)
		}
	}
}

// firstToGateway returns a request that takes a route and arrives at the gateway, with its worst end. The end is nil if none does.
func (p *Pass) firstToGateway(at *mesh.Proxy, route *gatewayRoute, entrances []calls.Entrance) (calls.Call, *follow.End) {
	for call := range p.requestsFrom(at, slices.Values(entrances), route.cluster) {
		ends, err := p.Ways.Call(at, call)
		if err != nil {
			break
		}
		worst := follow.Worst(ends)
		first := &worst.Rounds[0].Branch
		takesRoute := route.virtualHost == "" || virtualHostOf(first) == [2]string{route.resource, route.virtualHost}
		if takesRoute && first.Outcome.Cluster == route.cluster && len(worst.Rounds) > 1 {
			return call, &worst
		}
	}
	return calls.Call{}, nil
}

func (p *Pass) reportAtGateway(at *mesh.Proxy, route *gatewayRouteCheck, call *calls.Call, worst *follow.End, groups []*result.Group) {
	answer, err := p.explained(at, explain.Question{Target: targetOf(call), NoFix: true})
	if err != nil || answer.Outcome.Works || len(answer.Why) == 0 {
		return
	}
	if gateway, isUnknown := p.Ways.Network().UnknownGateway(&worst.Path, route.owner, answer.Call.Host); isUnknown {
		p.NotJudged(route.owner, "Gateway %s/%s is not in the input", gateway.Namespace, gateway.Name)
		return
	}
	why := answer.Why[0]
	if worst.Path.Outcome.Reason == dataplane.RoutingLoop {
		why = result.Cause{Object: route.owner, Text: "the gateway routes the requests back to itself"}
	}
	if why.Object.IsZero() { // no Gateway is for it
		p.NotJudged(route.owner, "requests for %s are routed through a gateway and may fail there: %s", answer.Call.Host, why.Text)
		return
	}
	var fixes []result.Fix
	if why.Word == cause.NoServer {
		fixes = p.Causes.Edits(&why, cause.Site{Proxy: worst.Last().Proxy, Asked: answer.Call.Host})
	}
	found := p.Report(result.Finding{
		Object: why.Object, Field: why.Field, Symptom: symptom(worst.Outcome), Fix: fixes,
		Message: fmt.Sprintf("requests for %s fail at a gateway", answer.Call.Host),
		Cause:   fmt.Sprintf("%s routes these requests through the gateway. %s", refText(route.owner), sentence(why.Text)),
	}, groups...)
	route.failedScopes[found]++
}

// targetOf is what a caller would write for a call.
func targetOf(call *calls.Call) explain.Target {
	t := explain.Target{Scheme: "http", Host: call.Authority, Port: int(call.Destination.Port()), Path: call.Path, Method: call.Method, Header: call.Header}
	if host, port, err := net.SplitHostPort(call.Authority); err == nil {
		t.Host = host
		t.Port, _ = strconv.Atoi(port)
	}
	switch {
	case len(call.TLS) > 0:
		t.Scheme, t.Host, t.SNI = "tls", call.TLS[0].ServerName, call.TLS[0].ServerName
	case call.Protocol == calls.TCP:
		t.Scheme = "tcp"
	}
	return t
}

func (p *Pass) explained(at *mesh.Proxy, q explain.Question) (*explain.Answer, error) {
	if p.calls == nil {
		p.calls = explain.NewCalls(p.Ways.Network().Mesh)
	}
	q.AssumeSecrets = true // MA1042 reports them
	return p.calls.Explain(at.Namespace, at.QualifiedName(), q)
}
