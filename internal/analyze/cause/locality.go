package cause

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
)

// Words for the settings that leave a proxy none of a service's ready endpoints.
const (
	Distributed = "locality-distribute"
	NodeLocal   = "node-local"
)

// onOtherNodes returns the cause if internalTrafficPolicy hides every ready endpoint, and all nodes are known.
func onOtherNodes(p *mesh.Proxy, svc *mesh.Service, c envoy.ClusterName) []result.Cause {
	if !svc.NodeLocal || c.Subset != "" || p.Node == "" || p.Pod.Assumed {
		return nil
	}
	rows := p.View.BalancedByPort(svc, c.Port)
	if len(rows) == 0 || slices.ContainsFunc(rows, func(e *mesh.Endpoint) bool { return e.Node == "" || e.Node == p.Node }) {
		return nil
	}
	text := "internalTrafficPolicy is Local, and no endpoint is on the proxy's node, " + p.Node
	return []result.Cause{{Object: svc.Ref, Field: "spec.internalTrafficPolicy", Word: NodeLocal, Text: text}}
}

// distributedAway returns the setting that sends all of a proxy's traffic to localities without a ready endpoint (EDS-8).
func (f *Finder) distributedAway(p *mesh.Proxy, svc *mesh.Service, c envoy.ClusterName) []result.Cause {
	if p.IsPlain() {
		return nil
	}
	setting, blamed := p.View.Config.GetLocalityLbSetting(), result.Cause{Field: "localityLbSetting.distribute"}
	var subset map[string]string
	if applied := f.Scope(p).DestinationRule(svc, p); applied != nil && len(applied.From) > 0 {
		if own, field := localitySetting(applied.Spec, c); own != nil {
			setting, blamed.Object, blamed.Field = own, applied.From[0].Ref(), field+".loadBalancer.localityLbSetting.distribute"
		}
		if i := subsetIndex(applied.Spec, c.Subset); i >= 0 {
			subset = applied.Spec.GetSubsets()[i].GetLabels()
		}
	}
	rule := slices.IndexFunc(setting.GetDistribute(), func(d *networking.LocalityLoadBalancerSetting_Distribute) bool {
		return inLocality(p.Locality, d.GetFrom())
	})
	if rule < 0 || setting.GetEnabled() != nil && !setting.GetEnabled().GetValue() {
		return nil
	}
	targets := slices.Sorted(maps.Keys(setting.GetDistribute()[rule].GetTo()))
	var others []string
	for _, e := range p.View.EndpointsByPort(svc, c.Port) {
		if e.Health != mesh.Healthy && e.Health != mesh.Unknown || !e.Labels.Include(subset) {
			continue
		}
		if slices.ContainsFunc(targets, func(to string) bool { return inLocality(e.Locality, to) }) {
			return nil
		}
		others = append(others, e.Locality)
	}
	if slices.Sort(others); len(others) == 0 {
		return nil
	}
	blamed.Word, blamed.Text = Distributed, "all traffic goes to "+strings.Join(targets, ", ")+", where "+c.Host+" has no ready endpoints"
	if others = slices.Compact(others); others[0] == "" {
		blamed.Word, blamed.Text = NoEndpoint, blamed.Text+". The input does not show the locality of some endpoints"
	} else {
		blamed.Text += ". Requests do not fail over to " + strings.Join(others, ", ") + ", because distribute does not list it"
	}
	return f.Locate(p.View, []result.Cause{blamed})
}

func subsetIndex(rule *networking.DestinationRule, name string) int {
	return slices.IndexFunc(rule.GetSubsets(), func(s *networking.Subset) bool { return s.GetName() == name })
}

// localitySetting returns the setting of the most specific load balancer for a cluster, and the field of its traffic policy.
func localitySetting(rule *networking.DestinationRule, c envoy.ClusterName) (*networking.LocalityLoadBalancerSetting, string) {
	var balancer *networking.LoadBalancerSettings
	var source string
	overlay := func(policy *networking.TrafficPolicy, field string) {
		if policy.GetLoadBalancer() != nil {
			balancer, source = policy.GetLoadBalancer(), field
		}
		for i, port := range policy.GetPortLevelSettings() {
			if int(port.GetPort().GetNumber()) == c.Port { // inherits nothing
				balancer, source = port.GetLoadBalancer(), fmt.Sprintf("%s.portLevelSettings[%d]", field, i)
				return
			}
		}
	}
	overlay(rule.GetTrafficPolicy(), "spec.trafficPolicy")
	if i := subsetIndex(rule, c.Subset); i >= 0 {
		overlay(rule.GetSubsets()[i].GetTrafficPolicy(), fmt.Sprintf("spec.subsets[%d].trafficPolicy", i))
	}
	return balancer.GetLocalityLbSetting(), source
}

// inLocality reports whether a pattern of the form region/zone/subzone includes a locality.
func inLocality(locality, pattern string) bool {
	have := strings.Split(locality+"//", "/")
	for i, want := range strings.SplitN(pattern, "/", 3) {
		if want != "*" && want != have[i] && (want != "" || i == 0) {
			return false
		}
	}
	return true
}
