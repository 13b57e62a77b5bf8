package scope

import (
	"cmp"
	"slices"

	networking "istio.io/api/networking/v1alpha3"
	"istio.io/api/type/v1beta1"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
)

// GatewayNameLabel is on the pods of a Gateway of the Gateway API.
const GatewayNameLabel = "gateway.networking.k8s.io/gateway-name"

const gatewayAPIGroup = "gateway.networking.k8s.io"

// Policy is an object that selects pods by labels or by targetRefs.
type Policy interface {
	GetTargetRef() *v1beta1.PolicyTargetReference
	GetTargetRefs() []*v1beta1.PolicyTargetReference
	GetSelector() *v1beta1.WorkloadSelector
}

// EnvoyFilterPolicy makes a Policy of an EnvoyFilter, which names its selector
// otherwise.
type EnvoyFilterPolicy struct{ *networking.EnvoyFilter }

// GetTargetRef is nil: an EnvoyFilter has only a list.
func (e EnvoyFilterPolicy) GetTargetRef() *v1beta1.PolicyTargetReference { return nil }

// GetSelector is its workloadSelector.
func (e EnvoyFilterPolicy) GetSelector() *v1beta1.WorkloadSelector {
	if e.GetWorkloadSelector() == nil {
		return nil
	}
	return &v1beta1.WorkloadSelector{MatchLabels: e.GetWorkloadSelector().GetLabels()}
}

// IsNamespaceWide reports whether a policy has neither a selector nor a target.
func IsNamespaceWide(policy Policy) bool {
	return len(policy.GetSelector().GetMatchLabels()) == 0 && len(TargetRefs(policy)) == 0
}

// TargetRefs are those of a policy, which may also have a single one.
func TargetRefs(policy Policy) []*v1beta1.PolicyTargetReference {
	if refs := policy.GetTargetRefs(); len(refs) > 0 {
		return refs
	}
	if ref := policy.GetTargetRef(); ref != nil {
		return []*v1beta1.PolicyTargetReference{ref}
	}
	return nil
}

// Attaches reports that a policy of the proxy's own or the root namespace
// selects the proxy: by targetRefs to its Gateway, if it is one of the Gateway
// API's, else by labels (Istio pilot/pkg/model/policyattachment.go).
func Attaches(policy Policy, namespace string, p *mesh.Proxy) bool {
	return AttachesForService(policy, namespace, p, nil)
}

// AttachesForService is like Attaches, but for a waypoint it also accepts the policies that target one of its services.
// svc can be nil. Waypoints ignore policies without targetRefs (WP-13).
func AttachesForService(policy Policy, namespace string, p *mesh.Proxy, svc *mesh.Service) bool {
	gateway, isGatewayAPI := p.Labels.Lookup(GatewayNameLabel)
	waypoint := isGatewayAPI && p.Kind == mesh.WaypointProxy
	refs := TargetRefs(policy)
	if _, patches := policy.(EnvoyFilterPolicy); patches && !p.View.Behaviours.EnvoyFilterTargetRefs {
		waypoint, refs = false, nil
	}
	if len(refs) == 0 {
		return !waypoint && p.Labels.Include(policy.GetSelector().GetMatchLabels())
	}
	return isGatewayAPI && slices.ContainsFunc(refs, func(ref *v1beta1.PolicyTargetReference) bool {
		switch group, kind := ref.GetGroup(), ref.GetKind(); {
		case group == gatewayAPIGroup && kind == "Gateway":
			return namespace == p.Namespace && cmp.Or(ref.GetNamespace(), namespace) == namespace && ref.GetName() == gateway
		case !waypoint:
			return false
		case group == gatewayAPIGroup && kind == "GatewayClass":
			return p.View.Behaviours.HBONE.GatewayClassPolicies && namespace == p.View.RootNamespace && ref.GetName() == "istio-waypoint"
		case svc == nil || svc.Namespace != namespace || svc.ObjectName != ref.GetName():
			return false
		case svc.Kubernetes:
			return (group == "" || group == "core") && kind == "Service"
		default:
			return group == "networking.istio.io" && kind == "ServiceEntry"
		}
	})
}

// Applies reports whether a security policy or WasmPlugin of any namespace applies to some of a proxy's traffic.
func (s *Scoper) Applies(policy Policy, namespace string, p *mesh.Proxy) bool {
	var services []*Service
	if p.Kind == mesh.WaypointProxy && !p.IsAmbientGateway() && len(TargetRefs(policy)) > 0 {
		services = s.For(p).WaypointServices()
	}
	return s.appliesWith(policy, namespace, p, services)
}

func (s *Scoper) appliesWith(policy Policy, namespace string, p *mesh.Proxy, services []*Service) bool {
	return s.policyApplies(namespace, p) && Attaches(policy, namespace, p) || slices.ContainsFunc(services, func(svc *Service) bool {
		return svc.Namespace == namespace && AttachesForService(policy, namespace, p, svc.Service)
	})
}
