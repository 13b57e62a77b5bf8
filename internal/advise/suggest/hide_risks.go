package suggest

import (
	"slices"

	meshconfig "istio.io/api/mesh/v1alpha1"
	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
	"github.com/mesh-audit/mesh-audit/internal/model/injector"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/model/revisions"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// hasExportedRoute reports a route to a host that other namespaces see. Without the Service, it stays on port 80 and has no cluster.
func (a *advisor) hasExportedRoute(host, namespace string) bool {
	isOther := func(name string) bool { return name != "." && name != namespace }
	isExported := func(vs *mesh.VirtualService) bool { return slices.ContainsFunc(vs.ExportTo, isOther) }
	return slices.ContainsFunc(a.views, func(view *mesh.View) bool { return slices.ContainsFunc(a.index(view).RoutesTo[host], isExported) })
}

// riskForLaterPods returns why hiding a Service can break requests from or to pods that do not run yet, or "".
func (a *advisor) riskForLaterPods(ref result.Ref) string {
	if server := a.serverAwaitingSidecar(ref); server != nil {
		return "The next pods of " + dependency.ClientOf(server).String() + " get a sidecar, and passthrough requests would lack mutual TLS."
	}
	if sidecars := a.idleSidecarsThatNeed(a.servicesOf(ref)[0]); len(sidecars) > 0 {
		return refText(sidecars[0]) + " imports the Service and allows no passthrough (REGISTRY_ONLY or an egress proxy). " +
			"It has no running pods, but requests from later pods would not arrive."
	}
	return ""
}

// serverAwaitingSidecar returns a pod of a Service whose replacement gets a sidecar, or nil. The pod can be idle or unready.
func (a *advisor) serverAwaitingSidecar(ref result.Ref) *snapshot.Pod {
	service := a.network.Service(ref.Namespace, ref.Name)
	var servers []*snapshot.Pod
	for _, backend := range a.network.Backends(service) {
		servers = append(servers, backend.Pod)
	}
	selector := service.Spec.Selector
	for i := range a.snap.Pods {
		if pod := &a.snap.Pods[i]; pod.Namespace == ref.Namespace && len(selector) > 0 && snapshot.Selects(selector, pod.Labels) {
			servers = append(servers, pod)
		}
	}
	webhooks := injector.NewWebhooks(a.snap)
	for _, pod := range servers {
		// If the input lacks the webhooks, the namespace's labels decide.
		isRequested := len(a.snap.Webhooks) == 0 && injected(a.views[0].Namespaces[pod.Namespace]) && !revisions.OptsOut(pod)
		if pod.Proxy != nil || isRequested || webhooks.AfterRestart(pod) != "" {
			return pod
		}
	}
	return nil
}

// idleSidecarsThatNeed returns the Sidecars without running pods that import a service from another namespace and allow no passthrough.
func (a *advisor) idleSidecarsThatNeed(svc *mesh.Service) (refs []result.Ref) {
	isRunning := map[snapshot.Key]bool{}
	for _, t := range a.targets {
		if t.applied != nil && slices.ContainsFunc(t.clients, func(c *client) bool { return len(c.proxies) > 0 }) {
			isRunning[t.applied.Key()] = true
		}
	}
	for i := range a.snap.Sidecars {
		s := &a.snap.Sidecars[i]
		isMeshDefault := s.Namespace == a.views[0].RootNamespace && s.Spec.GetWorkloadSelector() == nil
		if isRunning[s.Key()] || s.Namespace == svc.Namespace && !isMeshDefault {
			continue
		}
		if a.preventsPassthrough(s.Spec) && scope.Imports(a.views[0], s.Spec, "", svc.Namespace, svc.Host) {
			refs = append(refs, s.Ref())
		}
	}
	return refs
}

func (a *advisor) preventsPassthrough(sidecar *networking.Sidecar) bool {
	if policy := sidecar.GetOutboundTrafficPolicy(); policy != nil {
		return policy.GetMode() == networking.OutboundTrafficPolicy_REGISTRY_ONLY || policy.GetEgressProxy() != nil
	}
	return slices.ContainsFunc(a.views, func(view *mesh.View) bool {
		return view.Config.GetOutboundTrafficPolicy().GetMode() == meshconfig.MeshConfig_OutboundTrafficPolicy_REGISTRY_ONLY
	})
}
