package lint

import (
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/calls"
	"github.com/mesh-audit/mesh-audit/audit/cause"
	"github.com/mesh-audit/mesh-audit/audit/envoy"
	"github.com/mesh-audit/mesh-audit/audit/explain"
	"github.com/mesh-audit/mesh-audit/audit/follow"
	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/shared/xdslist"
)

var failsAtGateway = &Rule{
	ID: "MA1027", Name: "fails-at-gateway", Severity: result.SeverityError, Since: "0.1.0",
	Needs: []string{"VirtualService", "Gateway", "DestinationRule", "Service", "ServiceEntry", "Pod"},
	Run: func(p *Pass) {
		judged, ofGateways := map[suspectKey]int{}, map[string]bool{}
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
			for r := range routingResources(s) {
				leadsToGateway := func(part *result.Part) bool {
					return slices.Contains(routing, part.By.Kind) && p.called(part, r.Name) && slices.ContainsFunc(part.To, isGateway)
				}
				for _, part := range toGateways.Select(r, leadsToGateway) {
					for _, to := range part.To {
						key := suspectKey{to, part.By}
						if !isGateway(to) || judged[key] == mostJudged || !p.ask(at.View) {
							continue
						}
						judged[key]++
						p.beyond(at, r.Name, part, strings.TrimPrefix(to, "cluster "), p.groups[s.ID])
					}
				}
			}
		}
	},
}

// toGateway reports the cluster of a service of gateways.
func (p *Pass) toGateway(view *mesh.View, cluster string) bool {
	return slices.ContainsFunc(view.ServicesByHost(envoy.ParseClusterName(strings.TrimPrefix(cluster, "cluster ")).Host), p.ofGateway)
}

// beyond tells of calls that a route leads to a gateway, and that fail there or after it.
func (p *Pass) beyond(at *mesh.Proxy, routes string, part *result.Part, cluster string, groups []*result.Group) {
	works := false // for some server name: those of one chain have their own routes at the gateway
	for call := range p.requestsTo(at, cluster) {
		if works && (len(call.TLS) == 0 || strings.HasPrefix(call.TLS[0].ServerName, calls.Anything)) {
			return
		}
		ends, err := p.Ways.Call(at, call)
		if err != nil {
			return
		}
		worst := follow.Worst(ends)
		if worst.Rounds[0].Branch.Outcome.Cluster != cluster || len(worst.Rounds) < 2 {
			continue
		}
		if part.Domains != nil && virtualHostOf(&worst.Rounds[0].Branch) != [2]string{routes, part.Name} {
			continue
		}
		if works = worst.Outcome.Fate < calls.Refused || worst.Last().Branch.Outcome.Status == 403; works {
			continue
		}
		answer, err := p.explained(at, explain.Question{Target: targetOf(&call), NoFix: true})
		if err != nil || answer.Outcome.Works || len(answer.Why) == 0 {
			return
		}
		why := answer.Why[0]
		if worst.Path.Outcome.Reason == dataplane.RoutingLoop {
			why = result.Cause{Object: part.By, Text: "the gateway routes the requests back to itself"}
		}
		if why.Object.IsZero() { // no Gateway is for it
			p.NotJudged(part.By, "requests for %s are routed through a gateway and may fail there: %s", answer.Call.Host, why.Text)
			return
		}
		var fixes []result.Fix
		if why.Word == cause.NoServer {
			fixes = p.Causes.Edits(&why, cause.Site{Proxy: worst.Last().Proxy, Asked: answer.Call.Host})
		}
		p.Report(result.Finding{
			Object: why.Object, Field: why.Field, Symptom: symptom(worst.Outcome), Fix: fixes,
			Message: fmt.Sprintf("requests for %s fail at a gateway", answer.Call.Host),
			Cause:   fmt.Sprintf("%s routes these requests through the gateway. %s", refText(part.By), sentence(why.Text)),
		}, groups...)
		return
	}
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
