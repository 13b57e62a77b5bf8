package lint

import (
	"slices"
	"sync"

	"google.golang.org/protobuf/proto"
	extensions "istio.io/api/extensions/v1alpha1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
	"github.com/mesh-audit/mesh-audit/internal/analyze/sidecaronly"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// reportSidecarLosses is the part of MA2030 that only a comparison can run. It reports the resources that applied to a sidecar
// which the change replaces with ztunnel, wherever they are defined.
func (p *Pass) reportSidecarLosses() {
	if p.baseMesh == nil || len(p.ambient().pods) == 0 {
		return
	}
	reported := map[snapshot.Key]bool{}
	for _, f := range p.findings {
		if f.Rule == p.rule.ID {
			reported[objectKey(f.Object)] = true
		}
	}
	reportOnce := func(object result.Ref, message, cause string) {
		key := objectKey(object)
		if reported[key] {
			return
		}
		reported[key] = true
		for _, table := range p.input().In(object.Cluster).Tables() { // a deleted resource is not lost by accident
			if meta := table.Find(key); meta != nil {
				p.Report(result.Finding{Object: meta.Ref(), Message: message, Cause: cause})
			}
		}
	}
	moved := map[dependency.Client]*dataplane.Pod{}
	for _, pod := range p.ambient().pods {
		moved[dependency.ClientOf(pod.Pod)] = pod
	}
	isUnused := p.unusedInBase()
	for _, view := range p.baseMesh.Views {
		finder := sync.OnceValue(func() *sidecaronly.Finder { return sidecaronly.New(view) })
		for _, sidecar := range view.Proxies {
			client := dependency.ClientOf(sidecar.Pod)
			pod := moved[client]
			if pod == nil || sidecar.Kind != mesh.SidecarProxy || sidecar.Pod.Cluster != pod.Cluster {
				continue
			}
			delete(moved, client)
			for _, object := range p.lostExtensions(finder(), sidecar, pod) {
				reportOnce(object, object.Kind+" no longer applies to workloads that move to ambient mode",
					"It applied to the sidecar of "+client.String()+", and ztunnel does not support it. "+
						"Keep the sidecar, or attach a replacement to a waypoint with targetRefs.")
			}
			for _, rule := range finder().Rules(sidecar) {
				if reported[objectKey(rule.Object)] {
					continue
				}
				if why := p.whyRuleIsLost(&rule, pod); why != "" && (rule.Unregistered || !isUnused(sidecar, rule.Service.Host)) {
					reportOnce(rule.Object, "rules for "+rule.Service.Host+" no longer apply to clients that move to ambient mode",
						"The sidecar of "+client.String()+" applied them. "+why)
				}
			}
		}
	}
}

// lostExtensions returns the EnvoyFilters and WasmPlugins of a sidecar, except for those that the pod's waypoint has too.
func (p *Pass) lostExtensions(finder *sidecaronly.Finder, sidecar *mesh.Proxy, pod *dataplane.Pod) (lost []result.Ref) {
	head := pod.Proxy().View
	atWaypoint := func(policy scope.Policy, namespace string) bool {
		return slices.ContainsFunc(p.ambient().targets[pod], func(t mesh.ServiceTarget) bool {
			g := p.ambient().waypoints[head.ServiceWaypoint(t.Service).Waypoint]
			return g != nil && scope.AttachesForService(policy, namespace, p.Proxy(g), t.Service)
		})
	}
	for _, filter := range finder.Filters(sidecar) {
		replaces := func(other *snapshot.EnvoyFilter) bool {
			return other.Name == filter.Name && atWaypoint(scope.EnvoyFilterPolicy{EnvoyFilter: other.Spec}, other.Namespace)
		}
		if !slices.ContainsFunc(head.EnvoyFilters, replaces) {
			lost = append(lost, filter.Ref())
		}
	}
	for _, plugin := range sidecar.View.Policies.WasmPlugins {
		replaces := func(other *snapshot.Config[*extensions.WasmPlugin]) bool {
			hasSameScript := head.Policies.Script(other) == sidecar.View.Policies.Script(plugin)
			return hasSameScript && other.Spec.GetUrl() == plugin.Spec.GetUrl() && atWaypoint(other.Spec, other.Namespace)
		}
		inScope := plugin.Namespace == sidecar.Namespace || plugin.Namespace == sidecar.View.RootNamespace
		applied := inScope && len(sidecar.Targets) > 0 && scope.Attaches(plugin.Spec, plugin.Namespace, sidecar)
		if applied && !slices.ContainsFunc(head.Policies.WasmPlugins, replaces) {
			lost = append(lost, plugin.Ref())
		}
	}
	return lost
}

// unusedInBase returns a test for the hosts that the traffic data shows a sidecar of the base not to use.
func (p *Pass) unusedInBase() func(sidecar *mesh.Proxy, host string) bool {
	if p.baseTraffic == nil {
		return func(*mesh.Proxy, string) bool { return false }
	}
	witnesses := sync.OnceValue(func() *dependency.Witnesses {
		return dependency.New(p.baseMesh, p.baseTraffic).ForPods(p.baseNetwork())
	})
	return func(sidecar *mesh.Proxy, host string) bool {
		_, isNeeded := p.dependencies.Needs(dependency.ClientOf(sidecar.Pod), host, 0)
		return !isNeeded && witnesses().Visibility(p.baseNetwork().PodOf(sidecar), host).Witnessed
	}
}

// whyRuleIsLost returns "" if a waypoint applies a rule instead.
func (p *Pass) whyRuleIsLost(rule *sidecaronly.Rule, client *dataplane.Pod) string {
	view := client.Proxy().View
	if rule.Unregistered && len(view.ServicesByHost(rule.Service.Host)) == 0 {
		isClient := func(r dependency.Record) bool { return !r.Weak && r.Client == dependency.ClientOf(client.Pod) }
		if slices.ContainsFunc(p.dependencies.Within(rule.Service.Host), isClient) {
			return "No Service or ServiceEntry defines the host, so ztunnel sends the requests to its address in DNS."
		}
	}
	svc := view.Service(rule.Service.Host, rule.Service.Namespace)
	if svc == nil {
		return ""
	}
	waypoint := view.ServiceWaypoint(svc).Waypoint
	switch {
	case waypoint == nil || svc.Kubernetes && svc.Headless():
		return p.withoutWaypoint(view, svc)
	case rule.ReadByWaypoint(view, waypoint.Namespace):
		return ""
	case !rule.SelectsClient:
		return "The waypoint does not read rules from namespace " + rule.Object.Namespace + ". Move them to namespace " + svc.Namespace + "."
	case p.isUnchanged(rule.Object):
		return "All clients share the waypoint, so it cannot select them by label or namespace. Match on a header instead."
	}
	return ""
}

// isUnchanged reports whether an Istio resource has the same spec in the base.
func (p *Pass) isUnchanged(object result.Ref) bool {
	before, _ := p.baseMesh.Snapshot.In(object.Cluster).SpecOf(objectKey(object)).(proto.Message)
	after, _ := p.input().In(object.Cluster).SpecOf(objectKey(object)).(proto.Message)
	return proto.Equal(before, after)
}
