package diff

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/resource/trafficextension"
)

// The kinds that configure a sidecar's filters, in both directions or only for inbound traffic. No filter chain names them.
var (
	filterKinds        = []string{"Telemetry", "WasmPlugin", trafficextension.Kind, "EnvoyFilter"}
	inboundFilterKinds = []string{"AuthorizationPolicy", "RequestAuthentication"}
)

// indexFilterPolicies returns the indexes of the inputs that configure filters, by namespace.
func indexFilterPolicies(inputs []result.Input) map[string][]int {
	byNamespace := map[string][]int{}
	for i := range inputs {
		ref := inputs[i].Ref()
		if slices.Contains(filterKinds, ref.Kind) || slices.Contains(inboundFilterKinds, ref.Kind) {
			byNamespace[ref.Namespace] = append(byNamespace[ref.Namespace], i)
		}
	}
	return byNamespace
}

// changesOnlyFilters reports whether a changed filter chain keeps its match and its destinations.
func changesOnlyFilters(f *found) bool {
	return f.Type == "lds" && f.Part != nil && slices.Equal(f.Fields, []string{"content"})
}

// withFilterPolicies corrects the causes of a change to filters if they are all Sidecars. A Sidecar selects the outbound
// filter chains, but policies configure their filters. It remains a possible cause for inbound chains, which spec.ingress configures.
func (c *comparer) withFilterPolicies(x *pairView, f *found, causes []int) []int {
	isOtherKind := func(i int) bool { return !isSidecar(c.out.Inputs[i]) }
	if len(c.filterPolicies) == 0 || !changesOnlyFilters(f) || slices.ContainsFunc(causes, isOtherKind) {
		return causes
	}
	isInbound := f.Resource == envoy.VirtualInbound
	var policies []int
	for _, namespace := range c.policyNamespaces(x, causes) {
		for _, i := range c.filterPolicies[namespace] {
			policy := objectOf(c.out.Inputs[i].Ref())
			if policy.cluster == x.configCluster && (isInbound || slices.Contains(filterKinds, policy.kind)) {
				policies = append(policies, i)
			}
		}
	}
	if isInbound || len(policies) == 0 {
		policies = append(policies, causes...)
	}
	slices.Sort(policies)
	return policies
}

// policyNamespaces returns the namespaces whose policies can apply to the proxies of some Sidecars.
func (c *comparer) policyNamespaces(x *pairView, sidecars []int) (namespaces []string) {
	for _, i := range sidecars {
		namespaces = append(namespaces, c.out.Inputs[i].Ref().Namespace)
	}
	if len(namespaces) == 1 && c.isRoot(namespaces[0]) {
		namespaces = append(namespaces, c.namespaceOf(x))
	}
	for i := range c.head.Mesh.ControlPlanes {
		namespaces = append(namespaces, c.head.Mesh.ControlPlanes[i].RootNamespace)
	}
	return distinct(namespaces)
}
