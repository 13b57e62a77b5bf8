package explain

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/trafficextension"
)

// selecting are the kinds whose objects are for single proxies.
var selecting = []string{
	"PeerAuthentication", "RequestAuthentication", "AuthorizationPolicy", "Telemetry", "WasmPlugin", trafficextension.Kind, "EnvoyFilter",
}

// Proxy says what shapes the configuration of a pod's proxy: which Sidecar or Gateways
// it takes, and which it passes over; the policies for it; the variables of its istiod.
func Proxy(m *mesh.Mesh, namespace, pod string) (*result.Explanation, error) {
	x, err := newExplainer(m, namespace, pod)
	if err != nil {
		return nil, err
	}
	if x.pod().Ambient {
		return x.ambientPod(), nil
	}
	p := x.caller
	e, err := x.ways.Engine(p)
	if err != nil {
		return nil, err
	}
	out := x.blank()
	counts := map[string]int{}
	for _, xdsType := range result.Types {
		counts[xdsType] = len(*e.Config.Resources.Of(xdsType))
	}
	out.Outcome = result.Outcome{Works: true, Judged: true, Share: 1, Text: fmt.Sprintf(
		"%s is a %s of revision %s with %d listeners, %d route configurations and %d clusters", nameOf(p),
		strings.Replace(p.Kind.String(), "router", "gateway", 1), p.View.Revision, counts["lds"], counts["rds"], counts["cds"])}
	switch p.Kind {
	case mesh.RouterProxy:
		out.Why = x.gatewaysTaken()
	case mesh.WaypointProxy:
		out.Why = waypointBindings(p)
	default:
		out.Why = x.sidecarsTaken()
	}
	for _, r := range e.Config.Reasons {
		c := result.Cause{Object: r.Object, Field: r.Field, Text: r.Text}
		if slices.Contains(selecting, r.Object.Kind) && !slices.ContainsFunc(out.Why, func(known result.Cause) bool { return known.Object == c.Object }) {
			out.Why = append(out.Why, c)
		}
	}
	out.Why = append(out.Why, x.rulesTaken()...)
	for _, t := range p.Targets {
		out.Why = append(out.Why, result.Cause{Object: t.Service.Ref, Text: fmt.Sprintf("this Service forwards traffic to port %d of the pod",
			t.TargetPort)})
	}
	istiod := result.Ref{}
	if p.View.Istiod != nil {
		istiod = p.View.Istiod.Ref()
	}
	for _, name := range slices.Sorted(maps.Keys(p.View.Flags.Set)) {
		out.Why = append(out.Why, result.Cause{Object: istiod, Field: name, Text: p.View.Flags.Set[name]})
	}
	out.Gaps = x.gapsOf(p)
	return out, nil
}

// sidecarsTaken are the Sidecars that could be for the caller, with the one that is (SC-1, SC-2).
func (x *explainer) sidecarsTaken() []result.Cause {
	p := x.caller
	taken := x.causes.Scope(p).Sidecar
	var out []result.Cause
	if taken == nil {
		out = append(out, result.Cause{
			Text: "no Sidecar applies, so the proxy imports every service that is exported to namespace " + p.Namespace,
		})
	} else {
		out = append(out, result.Cause{Object: taken.Ref(), Field: "spec.egress", Text: "this Sidecar lists the services that the " +
			"proxy imports"})
	}
	for _, s := range p.View.Sidecars {
		if s == taken || s.Namespace != p.Namespace && (s.Namespace != p.View.RootNamespace || s.Spec.GetWorkloadSelector() != nil) {
			continue
		}
		text := "this Sidecar is ignored because a Sidecar in the proxy's namespace takes precedence"
		switch selector := s.Spec.GetWorkloadSelector(); {
		case selector != nil && !p.Labels.Include(selector.GetLabels()):
			text = "this Sidecar is ignored because its workloadSelector does not match this pod"
		case selector == nil && taken != nil && taken.Spec.GetWorkloadSelector() != nil:
			text = "this Sidecar is ignored because a Sidecar with a workloadSelector takes precedence"
		case s.Namespace == p.Namespace:
			text = "this Sidecar is ignored because an older Sidecar takes precedence"
		}
		out = append(out, result.Cause{Object: s.Ref(), Text: text})
	}
	if policy := x.causes.Scope(p).OutboundPolicy; policy != nil {
		out = append(out, result.Cause{Field: "outboundTrafficPolicy", Text: policy.GetMode().String()})
	}
	return out
}

// gatewaysTaken are the Gateways that the caller serves, and what of them is left out.
func (x *explainer) gatewaysTaken() []result.Cause {
	p := x.caller
	merged := x.causes.Gateways(p)
	if merged == nil || len(merged.Names) == 0 {
		return []result.Cause{{Text: "no Gateway selects this pod, so it has only the health and metrics listeners"}}
	}
	var out []result.Cause
	for _, port := range merged.Ports {
		for _, s := range port.Servers {
			hosts := make([]string, 0, len(s.Hosts))
			for _, h := range s.Hosts {
				hosts = append(hosts, h[strings.IndexByte(h, '/')+1:])
			}
			c := result.Cause{
				Object: s.Gateway.Ref(), Field: s.Field(), Text: fmt.Sprintf("this Gateway server listens on port %d of the pod and serves %s",
					s.Port, strings.Join(hosts, ", ")),
			}
			if !slices.Contains(out, c) {
				out = append(out, c)
			}
		}
	}
	for _, s := range merged.Skipped {
		out = append(out, result.Cause{Object: s.Server.Gateway.Ref(), Field: s.Server.Field(), Text: "istiod skips this Gateway server: " +
			s.Reason})
	}
	return out
}

// rulesTaken are the DestinationRules that select the caller's pod.
func (x *explainer) rulesTaken() (out []result.Cause) {
	p := x.caller
	for _, rule := range p.View.DestinationRules {
		selector := rule.Spec.GetWorkloadSelector().GetMatchLabels()
		if rule.Namespace == p.Namespace && len(selector) > 0 && p.Labels.Include(selector) {
			out = append(out, result.Cause{
				Object: rule.Ref(), Field: "spec.workloadSelector", Text: "this DestinationRule applies to the pod's requests to " +
					rule.Spec.GetHost(),
			})
		}
	}
	return out
}
