package declared

import (
	"context"
	"slices"

	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/model/routespec"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/reach"
)

// UnlistedTargetPorts returns a blocking gap for each new Service that a gateway or a client uses, and that targets none of the
// ports that its pods list or probe. It is no definite failure, because an application can listen on other ports.
func UnlistedTargetPorts(ctx context.Context, base, head *dataplane.Network, after *dependency.Index,
	selects func(*Failure) bool,
) []result.Gap {
	var gaps effect.Gaps
	for _, svc := range head.Services() {
		if base.In(svc.Cluster).Service(svc.Namespace, svc.Name) != nil || !missesKnownPorts(base, head, svc) {
			continue
		}
		isBackend := func(to *networking.Destination) bool { return to.GetHost() == head.Host(svc) }
		c := newChecker(ctx, head, hostsRoutedTo(head.Mesh, isBackend))
		var examples []dataplane.Request
		for _, r := range c.routes {
			isPublished := r.gateway != meshGateway && slices.ContainsFunc(r.backends, isBackend)
			if isPublished && selects(&Failure{Declaration: result.Declaration{Object: r.object}}) {
				examples = append(examples, c.gatewayRequests(r)...)
			}
		}
		for _, r := range after.NamedOrShared() {
			declaration := result.Declaration{Kind: result.NewDependency, Object: r.Source}
			if r.Host == head.Host(svc) && selects(&Failure{Declaration: declaration, Client: c.podOf(r)}) {
				examples = append(examples, c.dependencyRequests(r)...)
			}
		}
		if port := c.newUnlistedPort(base, examples, svc); port != 0 {
			gaps.Add(effect.Bind(effect.Unknown("undeclared-port", svc.Ref(),
				effect.Problem("this new Service targets port %d, but its containers list only other ports.", port).
					Next("Correct targetPort. If the application listens on that port, add it to the container's ports."))))
		}
	}
	return gaps.List
}

// missesKnownPorts is false for a port that another Service already targets, as the stable Service does for a new canary Service.
func missesKnownPorts(base, head *dataplane.Network, svc *dataplane.Service) bool {
	pods := head.Backends(svc)
	for _, pod := range pods {
		for i := range svc.Spec.Ports {
			port := dataplane.TargetPort(&svc.Spec.Ports[i], pod)
			isListed, listsOthers := dataplane.DeclaresPort(pod.Pod, port)
			if isListed || !listsOthers || pod.OnlyHelpersListPorts || pod.IsProbed(port) {
				return false
			}
			if old := base.Pod(pod.Source()); old != nil && base.IsServiceTarget(old, port) {
				return false
			}
		}
	}
	return len(pods) > 0
}

func hostsRoutedTo(m *mesh.Mesh, isBackend func(*networking.Destination) bool) map[string]bool {
	hosts := map[string]bool{}
	virtualServices(m, func(_ *mesh.View, vs *mesh.VirtualService) {
		for _, host := range vs.Spec.GetHosts() {
			hosts[host] = hosts[host] || slices.ContainsFunc(routespec.Destinations(vs.Spec), isBackend)
		}
	})
	return hosts
}

// newUnlistedPort returns the unlisted container port that some requests reach through a Service, or 0.
// It skips a request that already reached a server with known ports, because the comparison of requests decides that one.
func (c *checker) newUnlistedPort(base *dataplane.Network, examples []dataplane.Request, svc *dataplane.Service) int {
	isUnlisted := func(p dataplane.Path) bool {
		to := c.Destination(&p)
		return p.Outcome.Reason == dataplane.UndeclaredPort && to != nil && to.Key() == svc.Key()
	}
	for _, example := range examples {
		for _, trace := range c.search(example, nil).traces {
			i := slices.IndexFunc(trace.Paths[0], isUnlisted)
			if i >= 0 && !reachesKnownServer(base, trace.Request) {
				return trace.Paths[0][i].Outcome.ContainerPort
			}
		}
	}
	return 0
}

func reachesKnownServer(n *dataplane.Network, r dataplane.Request) bool {
	paths, err := n.Trace(r)
	if err != nil { // the client is new
		return false
	}
	summary := reach.Summarize(paths)
	return summary.DeclaredPort+summary.UndeclaredPort+summary.External > 0
}
