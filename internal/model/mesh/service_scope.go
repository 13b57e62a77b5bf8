package mesh

import (
	"fmt"
	"slices"

	meshconfig "istio.io/api/mesh/v1alpha1"
	klabels "k8s.io/apimachinery/pkg/labels"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// globalLabel makes a Service global with the serviceScopeConfigs of Istio's ambient profile.
const globalLabel = "istio.io/global"

// SharesGlobalServices reports whether AMBIENT_ENABLE_MULTI_NETWORK is true, in a version for which its effect is predicted.
func (v *View) SharesGlobalServices() bool {
	return v.Flags.AmbientMultiNetwork && v.Behaviours.Ambient.MultiNetwork
}

// IsGlobal reports whether ambient mode shares one cluster's definition of a Service with other clusters (AMC-1).
// If the input has no istiod, the label of Istio's ambient profile decides. The Service can be nil.
func (v *View) IsGlobal(s *Service) bool {
	switch {
	case s == nil || !s.Kubernetes || s.Resolution == Alias:
		return false
	case v.assumesScopeLabel():
		return s.Labels[globalLabel] == "true"
	}
	return v.Flags.AmbientMultiNetwork && v.globalEntry(s) >= 0
}

func (v *View) assumesScopeLabel() bool {
	return v.Istiod == nil && len(v.Config.GetServiceScopeConfigs()) == 0
}

// globalEntry returns the index of the first entry of serviceScopeConfigs that makes a Service global, or -1
// (Istio pilot/pkg/serviceregistry/ambient/services.go).
func (v *View) globalEntry(s *Service) int {
	if v.Behaviours.Ambient.LocalAPIServer && s.Namespace == "default" && s.ObjectName == "kubernetes" {
		return -1
	}
	namespace := v.In(s.Cluster).namespaceLabels(s.Namespace)
	return slices.IndexFunc(v.Config.GetServiceScopeConfigs(), func(entry *meshconfig.MeshConfig_ServiceScopeConfigs) bool {
		return entry.GetScope() == meshconfig.MeshConfig_ServiceScopeConfigs_GLOBAL &&
			scopeSelects(entry.GetNamespaceSelector(), namespace) && scopeSelects(entry.GetServicesSelector(), s.Labels)
	})
}

// scopeSelects evaluates a selector of serviceScopeConfigs. An absent selector matches everything, and an invalid one nothing.
func scopeSelects(written *meshconfig.LabelSelector, labels map[string]string) bool {
	if written == nil {
		return true
	}
	selector, err := labelSelector(written)
	return err == nil && selector.Matches(klabels.Set(labels))
}

// ScopeCause explains why one cluster's definition of a Service is global, or is not.
func (v *View) ScopeCause(s *Service) result.Cause {
	byLabel := result.Cause{Object: s.Ref, Field: "metadata.labels[" + globalLabel + "]"}
	if !v.IsGlobal(s) {
		byLabel.Text = "the Service is not global, because it lacks the label " + globalLabel + "=true"
		if !v.wouldBeGlobal(s, "true") {
			const text = "the Service is not global, because no GLOBAL entry of meshConfig.serviceScopeConfigs selects it"
			return result.Cause{Object: s.Ref, Text: text}
		}
		return byLabel
	}
	byLabel.Text = "the Service is global, because it has the label " + globalLabel + "=" + s.Labels[globalLabel]
	if !v.wouldBeGlobal(s, "") {
		return byLabel
	}
	return result.Cause{
		Object: s.Ref, Text: fmt.Sprintf("the Service is global, because meshConfig.serviceScopeConfigs[%d] selects it", v.globalEntry(s)),
	}
}

// wouldBeGlobal reports whether a Service is global with another value of the label. The empty value removes the label.
func (v *View) wouldBeGlobal(s *Service, value string) bool {
	relabeled := *s
	relabeled.Labels = joined(s.Labels, map[string]string{globalLabel: value})
	if value == "" {
		delete(relabeled.Labels, globalLabel)
	}
	return v.IsGlobal(&relabeled)
}

// HasOnlyLocalEndpoints reports whether every Envoy loses the endpoints of a service in other clusters, because the
// config cluster defines the service and it is not global (AMC-7).
func (v *View) HasOnlyLocalEndpoints(s *Service) bool {
	if !v.SharesGlobalServices() {
		return false
	}
	definitions, known := v.Ambient.definitions[HostNamespace{s.Host, s.Namespace}]
	return known && len(definitions) == 0
}

// GlobalDefinitions returns the definitions of a global Service that istiod merges. The first one supplies the ports and
// the waypoint. The result is empty if the Service is not global for this istiod (AMC-3).
func (v *View) GlobalDefinitions(s *Service) []*Service {
	if !v.SharesGlobalServices() {
		return nil
	}
	return v.Ambient.definitions[HostNamespace{s.Host, s.Namespace}]
}

// WaypointAddresses returns the addresses by which a waypoint recognizes a service. They include the addresses of a global
// Service in the other clusters of the waypoint's network (AMC-10).
func (p *Proxy) WaypointAddresses(s *Service) []string {
	var shared []string
	for _, definition := range p.View.GlobalDefinitions(s) {
		sameNetwork := p.Network == "" || p.Network == p.View.AmbientNetwork(definition.Cluster)
		if sameNetwork && p.View.Behaviours.Ambient.GlobalAddresses {
			shared = append(shared, definition.VIPs...)
		}
	}
	if !p.IPv4 || !p.IPv6 {
		shared = ofFamilies(shared, p)
	}
	return slices.Concat(s.AddressesFor(p), shared)
}
