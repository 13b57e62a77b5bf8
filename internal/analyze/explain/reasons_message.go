package explain

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/follow"
)

// This file has the rows for a request that one proxy sends and the next hop cannot process.

func invalidRequestText(t *traced) string {
	text := t.at() + " rejects the request because " + t.response().InvalidRequest()
	if first, last := &t.end.Rounds[0].Call, &t.last.Call; first.Path != last.Path && !strings.HasPrefix(last.Path, "/") {
		text += fmt.Sprintf(" (it receives the path %q)", last.Path)
	} else if first.Authority != last.Authority {
		text += fmt.Sprintf(" (it receives the host %q)", last.Authority)
	}
	return text
}

func invalidRequestCauses(t *traced) (out []result.Cause) {
	for i := range t.end.Rounds[:len(t.end.Rounds)-1] {
		r, next := &t.end.Rounds[i], &t.end.Rounds[i+1].Call
		if at := r.Branch.At(calls.Route); at != nil && (cmp.Or(r.Call.Path, "/") != next.Path || r.Call.Authority != next.Authority) {
			object, field := t.routeObject(r, at)
			out = append(out, result.Cause{Object: object, Field: field, Text: "this route rewrites the path or the host"})
		}
	}
	return t.orElse(append(out, upgradeCauses(t)...), func(t *traced) []result.Cause {
		const text = "the proxy of this workload applies Envoy's limits and syntax rules to each request"
		return []result.Cause{{Object: t.causes.Owner(t.last.Proxy.Pod), Text: text}}
	})
}

func malformedText(t *traced) string {
	return "the application rejects the request, because HTTP/2 forbids the header " + t.step.Flow.ForbiddenHeader()
}

func malformedCauses(t *traced) (out []result.Cause) {
	name := t.step.Flow.ForbiddenHeader()
	for i := range t.end.Rounds {
		r := &t.end.Rounds[i]
		if at, up := r.Branch.At(calls.Route), r.Branch.Upstream; at != nil && up != nil && up.Request.Header.Get(name) != "" {
			object, field := t.routeObject(r, at)
			out = append(out, result.Cause{Object: object, Field: field, Text: "this route adds the header"})
		}
	}
	return out
}

// upgradeCauses names the settings that make a proxy forward an upgrade request over HTTP/2.
func upgradeCauses(t *traced) (out []result.Cause) {
	for i := range t.end.Rounds {
		r := &t.end.Rounds[i]
		up := r.Branch.Upstream
		if up == nil || r.Call.Protocol != calls.HTTP1 || up.Request.Protocol != calls.HTTP2 || up.Request.Header.Get("Upgrade") == "" {
			continue
		}
		c := result.Cause{Text: "because of this setting, " + nameOf(r.Proxy) + " forwards the upgrade request over HTTP/2"}
		if rule := appliedRule(r); rule != nil {
			c.Object, c.Field = rule.Ref(), rule.Field("spec.trafficPolicy")
		} else {
			c.Object, c.Field = t.serviceRef(r.Proxy, t.end.Path.Backend().Host), "spec.ports"
		}
		out = append(out, c)
	}
	return out
}

// roundOf returns the round of an Envoy step.
func (t *traced) roundOf(step *dataplane.Step) *follow.Round {
	return &t.end.Rounds[max(0, slices.IndexFunc(t.end.Rounds, func(r follow.Round) bool { return r.Branch.Upstream == step.Envoy.Upstream }))]
}

func timeoutText(t *traced) string {
	waiting := t.step.Waiting()
	return fmt.Sprintf("%s times out after %s, because %s delays the request by %s",
		nameOf(waiting.Flow.At.Proxy()), waiting.Envoy.Timeout(), t.at(), t.step.Envoy.Effects.Delay)
}

func timeoutCauses(t *traced) (out []result.Cause) {
	for i, r := range []*follow.Round{t.last, t.roundOf(t.step.Waiting())} {
		if at := r.Branch.At(calls.Route); at != nil && at.Message != nil {
			object, field := t.routeObject(r, at)
			out = append(out, result.Cause{Object: object, Field: field,
				Text: []string{"this route injects the delay", "this route sets the timeout"}[i]})
		}
	}
	return t.orElse(out, decidingObject)
}

func proxyProtocolText(t *traced) string {
	if t.response().Details == calls.MissingProxyHeader {
		return t.at() + " requires the PROXY protocol, but " + t.sender() + " does not send it"
	}
	return t.sender() + " sends the PROXY protocol, but " + t.at() + " does not expect it"
}

func proxyProtocolCauses(t *traced) (out []result.Cause) {
	if t.response().Details == calls.MissingProxyHeader {
		return t.orElse(t.causes.ProxyProtocolSources(t.last.Proxy), decidingObject)
	}
	for i := range t.end.Rounds[:len(t.end.Rounds)-1] {
		if r := &t.end.Rounds[i]; r.Call.ProxyHeader == nil && t.end.Rounds[i+1].Call.ProxyHeader != nil && appliedRule(r) != nil {
			rule := appliedRule(r)
			out = append(out, result.Cause{Object: rule.Ref(), Field: rule.Field("spec.trafficPolicy.proxyProtocol"),
				Text: "this setting starts each connection with a PROXY protocol header"})
		}
	}
	return t.orElse(out, decidingObject)
}

func notTerminatedText(t *traced) string {
	return t.sender() + " sends Istio mutual TLS, but the sidecar of " + t.at() + " passes it to the application"
}

func notTerminatedCauses(t *traced) []result.Cause {
	if t.step.Flow.ProxyHeader != nil {
		return proxyProtocolCauses(t)
	}
	return t.orElse(append(peerAuthentication(t.last), t.callersTLS(t.previous())...), decidingObject)
}

func originalDestinationText(t *traced) string {
	return t.upstream() + " is a headless Service, so " + t.at() + " connects to the address of " + t.target.Host +
		" instead of its pods, and the mutual TLS handshake fails"
}

func originalDestinationCauses(t *traced) []result.Cause {
	return append(selectingRoute(t), result.Cause{
		Object: t.serviceRef(t.caller, t.end.Path.Backend().Host), Field: "spec.clusterIP",
		Text: "sidecars do not balance the load of a headless Service; they connect to the address that the client requested",
	})
}

func unresolvedText(t *traced) string {
	if t.step.Flow.From.Ambient {
		return "ztunnel cannot resolve " + t.step.Flow.Endpoint.Name + ", the endpoint of " + t.called()
	}
	return t.at() + " cannot resolve " + t.step.Flow.Endpoint.Name + ", the endpoint of " + t.upstream()
}

func unresolvedCauses(t *traced) []result.Cause {
	return t.orElse([]result.Cause{{
		Object: t.serviceRef(t.last.Proxy, t.end.Path.Backend().Host), Text: "the endpoint " + t.step.Flow.Endpoint.Name + " has no DNS record",
	}}, selectingRoute)
}
