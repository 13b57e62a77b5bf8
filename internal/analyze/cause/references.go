package cause

import (
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/encoding/protojson"
	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// ClustersIn returns the outbound clusters that the value of each patch refers to.
func ClustersIn(filter *snapshot.EnvoyFilter) [][]string {
	out := make([][]string, len(filter.Spec.GetConfigPatches()))
	for i, patch := range filter.Spec.GetConfigPatches() {
		out[i] = dataplane.OutboundClustersIn(patch.GetPatch().GetValue())
	}
	return out
}

// AuthorizerSource returns the EnvoyFilter patch or the mesh setting that makes a proxy send check requests to a cluster.
func (f *Finder) AuthorizerSource(p *mesh.Proxy, cluster string) result.Cause {
	text := "this configuration sends external authorization checks to " + cluster
	for _, filter := range dataplane.EnvoyFiltersOf(p) {
		for i, clusters := range ClustersIn(filter) {
			if slices.Contains(clusters, cluster) {
				return result.Cause{Object: filter.Ref(), Field: fmt.Sprintf("spec.configPatches[%d].patch.value", i), Text: text}
			}
		}
	}
	return f.MeshSetting(p.View, "extensionProviders", text)
}

// AddedCluster returns the EnvoyFilter patch that adds a cluster to a proxy, if there is one.
func AddedCluster(p *mesh.Proxy, cluster string) []result.Cause {
	text := "this patch adds cluster " + cluster + ". istiod does not apply automatic mutual TLS or DestinationRules to a cluster that an " +
		"EnvoyFilter adds"
	return patchesWith(p, text, func(patch *networking.EnvoyFilter_EnvoyConfigObjectPatch) bool {
		return patch.GetApplyTo() == networking.EnvoyFilter_CLUSTER && patch.GetPatch().GetOperation() == networking.EnvoyFilter_Patch_ADD &&
			patch.GetPatch().GetValue().GetFields()["name"].GetStringValue() == cluster
	})
}

// ProxyProtocolSources returns the EnvoyFilter patches and the setting that add a PROXY protocol filter to a proxy's listeners.
func (f *Finder) ProxyProtocolSources(p *mesh.Proxy) []result.Cause {
	out := patchesWith(p, "this patch adds a PROXY protocol filter", func(patch *networking.EnvoyFilter_EnvoyConfigObjectPatch) bool {
		text, err := protojson.Marshal(patch.GetPatch().GetValue())
		return err == nil && strings.Contains(string(text), "listener.proxy_protocol")
	})
	if p.Kind == mesh.RouterProxy && p.Config.GetGatewayTopology().GetProxyProtocol() != nil {
		out = append(out, f.TopologySetting(p, "proxyProtocol", "this setting adds a PROXY protocol filter"))
	}
	return out
}

// TopologySetting returns a cause in a field of a gateway's gatewayTopology, which its pods or the mesh config can set.
func (f *Finder) TopologySetting(p *mesh.Proxy, field, text string) result.Cause {
	c := f.MeshSetting(p.View, "defaultConfig.gatewayTopology."+field, text)
	if c.Object.IsZero() || strings.Contains(p.Pod.Annotations["proxy.istio.io/config"], field) {
		c.Object, c.Field = f.Owner(p.Pod), "annotations[proxy.istio.io/config].gatewayTopology."+field
	}
	return c
}

func patchesWith(p *mesh.Proxy, text string, matches func(*networking.EnvoyFilter_EnvoyConfigObjectPatch) bool) (out []result.Cause) {
	for _, filter := range dataplane.EnvoyFiltersOf(p) {
		for i, patch := range filter.Spec.GetConfigPatches() {
			if matches(patch) {
				out = append(out, result.Cause{Object: filter.Ref(), Field: fmt.Sprintf("spec.configPatches[%d]", i), Text: text})
			}
		}
	}
	return out
}

// endpointSources returns the resource to edit if a service is intact but a cluster has none of its endpoints.
func (f *Finder) endpointSources(p *mesh.Proxy, svc *mesh.Service, cluster string) []result.Cause {
	c := envoy.ParseClusterName(cluster)
	if len(p.View.EndpointsByPort(svc, c.Port)) == 0 {
		if w := f.asleep(svc); w != nil && len(svc.Selector) > 0 && !f.selects(svc) {
			return []result.Cause{{Object: w.Ref(), Field: "spec.replicas", Text: "the workload is scaled to zero"}}
		}
		return nil
	}
	return f.subsetLabels(p, svc, c.Subset)
}

// subsetLabels returns the labels of a subset in the DestinationRule that applies to a proxy, or nil if that rule lacks the subset.
func (f *Finder) subsetLabels(p *mesh.Proxy, svc *mesh.Service, name string) []result.Cause {
	if name == "" || f.Scope(p) == nil {
		return nil
	}
	applied := f.Scope(p).DestinationRule(svc, p)
	for _, rule := range p.View.DestinationRules {
		if applied == nil || !slices.ContainsFunc(applied.From, func(m *snapshot.Meta) bool { return m.Key() == rule.Key() }) {
			continue
		}
		for i, subset := range rule.Spec.GetSubsets() {
			if subset.GetName() == name {
				text := "these labels select the endpoints of subset " + name
				field := fmt.Sprintf("spec.subsets[%d].labels", i)
				return []result.Cause{{Object: rule.Ref(), Field: field, Word: result.CauseSubsetLabels, Text: text}}
			}
		}
	}
	return nil
}

// referenceService exempts the host that an EnvoyFilter calls from the gateway cluster filter.
// Some versions of istiod honor the annotation only until the next incremental push.
func (s *site) referenceService() (out []result.Fix) {
	const annotation = "envoyfilter.istio.io/referenced-services"
	callouts := s.ways.Network().Callouts().OfFilters(s.Proxy)
	for _, filter := range dataplane.EnvoyFiltersOf(s.Proxy) {
		callsHost := func(c *dataplane.Callout) bool { return c.Source == filter.Ref() && c.Host == s.Host }
		if s.Proxy.View.Behaviours.StableGatewayExtras && slices.ContainsFunc(callouts, callsHost) {
			hosts := strings.TrimPrefix(filter.Annotations[annotation]+","+s.Host, ",")
			out = append(out, result.Fix{Object: filter.Ref(), Field: "metadata.annotations", YAML: fmt.Sprintf("%s: %q", annotation, hosts)})
		}
	}
	return out
}
