package lint

import (
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	security "istio.io/api/security/v1beta1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/follow"
)

// That nobody is let in can be meant, but not by a policy with rules that allow somebody.
var policyWithoutCall = &Rule{
	ID: "MA1031", Name: "policy-without-call", Severity: result.SeverityError, Since: "0.1.0",
	Needs: []string{"AuthorizationPolicy", "RequestAuthentication", "Service", "Pod"},
	Run: func(p *Pass) {
		closed := map[*result.Group]bool{}
		for view, policy := range p.enforced() {
			if policy.Spec.GetAction() != security.AuthorizationPolicy_ALLOW || len(policy.Spec.GetRules()) == 0 ||
				p.focus.skipsPolicy(view, policy) {
				continue
			}
			servers := slices.DeleteFunc(p.guarded(view, policy, result.Sidecar), func(g *result.Group) bool { return len(p.Proxy(g).Targets) == 0 })
			open := slices.ContainsFunc(servers, func(g *result.Group) bool {
				if _, known := closed[g]; !known {
					closed[g] = p.closed(p.Proxy(g))
				}
				return !closed[g]
			})
			if open || len(servers) == 0 {
				continue
			}
			server := p.Proxy(servers[0])
			f := result.Finding{Object: policy.Ref(), Field: "spec.rules", Symptom: "403"}
			f.Message = fmt.Sprintf("ALLOW policy can never match a request to %s", p.nameOf(servers[0]))
			f.Cause = unfit(policy, server)
			if comingTo(server)[0].Protocol == calls.TCP {
				f.Symptom = "connection closed"
			}
			p.Report(f, servers...).general = 1
		}
	},
}

// closed reports that no policy allows any call that can come to a server: whoever makes it from
// wherever, for any host and path, but to the ports that there are and in what they speak.
func (p *Pass) closed(server *mesh.Proxy) bool {
	envoy, err := p.Ways.Server(server)
	if err != nil {
		return false
	}
	for _, call := range comingTo(server) {
		admitted, refused := envoy.Admit(call, calls.Client)
		if !refused || len(admitted.Calls) > 0 || admitted.Missing != "" {
			return false
		}
		if policy, rule := p.decider(&follow.Round{Proxy: server, Branch: envoy.Follow(call).Worst()}); policy == nil || closesToAll(policy, rule) {
			return false
		}
	}
	return p.whole() || !p.hasRule(server, func(rule *security.Rule) bool {
		return slices.ContainsFunc(rule.GetWhen(), func(when *security.Condition) bool { return when.GetKey() == destinationIP })
	})
}

// comingTo are calls for each port of a server that a Service leads to or a container declares.
func comingTo(server *mesh.Proxy) (out []calls.Call) {
	call := func(port int, kind calls.Protocol) calls.Call {
		return calls.Call{
			Via: calls.Inbound, Source: netip.AddrPortFrom(calls.Caller, 1024), Destination: netip.AddrPortFrom(follow.Address(server.IPs), uint16(port)),
			TLS:      []calls.TLS{{ServerName: calls.Anything, ALPN: calls.IstioALPN(kind), Certificate: true, Identity: server.Identity()}},
			Protocol: kind, Authority: calls.Anything, Path: "/", Header: http.Header{},
		}
	}
	known := map[int]bool{}
	for _, t := range server.Targets {
		known[t.TargetPort] = true
		switch one := call(t.TargetPort, calls.HTTP1); {
		case t.Port.Protocol.IsTCP():
			out = append(out, call(t.TargetPort, calls.TCP))
		case t.Port.Protocol == mesh.GRPC:
			one.Method = http.MethodPost
			one.Header.Set("Content-Type", "application/grpc")
			fallthrough
		default:
			out = append(out, one)
		}
	}
	for _, port := range server.Pod.Ports {
		if !known[port.Port] {
			out = append(out, call(port.Port, calls.HTTP1))
		}
	}
	return out
}

// unfit says what of a policy's rules keeps calls from fitting, if that is easily seen.
func unfit(policy *authorizationPolicy, server *mesh.Proxy) string {
	for _, rule := range policy.Spec.GetRules() {
		for _, to := range rule.GetTo() {
			o, ports, grpc := to.GetOperation(), []string{}, true // gRPC at all ports that the rule is for
			for _, call := range comingTo(server) {
				port := fmt.Sprint(call.Destination.Port())
				ports = append(ports, port)
				grpc = grpc && (call.GRPC() || len(o.GetPorts()) > 0 && !slices.Contains(o.GetPorts(), port))
			}
			switch {
			case len(o.GetPorts()) > 0 && !slices.ContainsFunc(o.GetPorts(), func(port string) bool { return slices.Contains(ports, port) }):
				return fmt.Sprintf("The pods receive traffic only on these ports: %s.", strings.Join(slices.Compact(ports), ", "))
			case slices.ContainsFunc(o.GetPaths(), func(path string) bool {
				return strings.Contains(strings.Trim(path, "*"), "*") && !strings.Contains(path, "{")
			}):
				return "A * is a wildcard only at the start or end of a path. Use {*} to match one path segment."
			case slices.ContainsFunc(o.GetMethods(), func(method string) bool { return strings.ToUpper(method) != method }):
				return "HTTP methods must be uppercase."
			case grpc && len(o.GetMethods()) > 0 && !slices.Contains(o.GetMethods(), http.MethodPost):
				return "gRPC requests always use POST."
			}
		}
	}
	return ""
}
