package coverage

import (
	"slices"

	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/cause"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/model/proxyless"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// checkProxylessClients names the limitation beside the first edit that can break a proxyless client but not a sidecar.
// Such a client has no automatic mTLS and no passthrough (Istio pilot/pkg/networking/grpcgen).
func (c *Comparison) checkProxylessClients() {
	isProxyless := func(g result.Gap) bool { return g.Code == proxyless.GapCode }
	if !slices.ContainsFunc(c.Head.Mesh.Gaps, isProxyless) {
		return
	}
	c.checkProxylessServers()
	addsFirstClient := !slices.ContainsFunc(c.Base.Mesh.Gaps, isProxyless)
	for i := range c.edits {
		ref := c.edits[i].Ref()
		if addsFirstClient || slices.Contains([]string{"PeerAuthentication", "DestinationRule", "Sidecar"}, ref.Kind) {
			c.gaps.Add(result.Gap{Kind: result.Assumed, Counted: true, Object: ref,
				Text: "proxyless gRPC clients are checked as if they had a sidecar. They use mTLS only with an ISTIO_MUTUAL " +
					"DestinationRule, and cannot reach a host that a Sidecar hides, so check their requests yourself"})
			return
		}
	}
}

// checkProxylessServers reports a server that a proxyless client can no longer reach, although a sidecar could.
func (c *Comparison) checkProxylessServers() {
	named := dependency.New(c.Head.Mesh, nil).Named()
	for before, client := range c.workloadProxies {
		if !proxyless.Is(client.Pod) {
			continue
		}
		servers := slices.DeleteFunc(slices.Clone(named), func(r dependency.Record) bool {
			return r.Undefined || r.Client != dependency.ClientOf(client.Pod)
		})
		if len(servers) == 0 {
			servers = c.visibleGRPCServers(before, client)
		}
		for _, server := range servers {
			problem := c.proxylessProblem(c.Head, client, server)
			if problem != nil && (!proxyless.Is(before.Pod) || c.proxylessProblem(c.Base, before, server) == nil) {
				workload, _ := client.Definition("")
				c.gaps.Add(effect.Bind(effect.Unknown("proxyless-server", workload, *problem)))
			}
		}
	}
}

// visibleGRPCServers returns the ports that a client whose configuration names no server might use, both before and after the change.
func (c *Comparison) visibleGRPCServers(before, after *dataplane.Pod) (servers []dependency.Record) {
	imports := func(pod *dataplane.Pod, host string) bool {
		return c.scoper(pod.Proxy().View).For(pod.Proxy()).Service(host) != nil
	}
	for _, svc := range after.Proxy().View.Services {
		for _, port := range svc.Ports {
			if dataplane.SchemeOf(port.Protocol).IsGRPC() && imports(before, svc.Host) && imports(after, svc.Host) {
				servers = append(servers, dependency.Record{Host: svc.Host, Port: port.Number})
			}
		}
	}
	return servers
}

// proxylessProblem returns nil unless a Sidecar hides a server, or the client sends it plaintext that it rejects.
func (c *Comparison) proxylessProblem(n *dataplane.Network, client *dataplane.Pod, server dependency.Record) *effect.Message {
	proxy := client.Proxy()
	svc := dataplane.PreferredService(proxy.View.ServicesByHost(server.Host), server.Port)
	if svc == nil {
		return nil
	}
	imports := c.scoper(proxy.View).For(proxy)
	if imports.Service(svc.Host) == nil && mayUseXDS(server, svc) {
		return new(effect.Problem("proxyless gRPC client %s no longer receives %s.", workloadName(client), svc.Host).
			Explain("Such a client has no passthrough.").
			Next("Import the host in the client's Sidecar, and export it to the client's namespace."))
	}
	rule := &snapshot.Config[*networking.DestinationRule]{}
	if found := imports.DestinationRule(svc, proxy); found != nil {
		rule.Spec = found.Spec
	}
	if usesMutualTLS(rule, server.Port) || !requiresMutualTLS(n.In(client.Cluster), svc, server.Port) {
		return nil
	}
	return new(effect.Problem("%s requires mutual TLS, but proxyless gRPC client %s sends plaintext.", svc.Host, workloadName(client)).
		Explain("Such a client has no automatic mTLS.").
		Next("Add a DestinationRule with the TLS mode ISTIO_MUTUAL for that host."))
}

// mayUseXDS is false for an address that is not gRPC. Without a sidecar, such a connection depends only on DNS.
func mayUseXDS(server dependency.Record, svc *mesh.Service) bool {
	if server.Scheme != "" {
		return dataplane.Scheme(server.Scheme).IsGRPC()
	}
	return slices.ContainsFunc(svc.Ports, func(port mesh.Port) bool {
		return (server.Port == 0 || port.Number == server.Port) && dataplane.SchemeOf(port.Protocol).IsGRPC()
	})
}

// usesMutualTLS accepts the setting of any subset, because routes to subsets are not followed.
func usesMutualTLS(rule *snapshot.Config[*networking.DestinationRule], port int) bool {
	isMutual := func(subset *networking.Subset) bool {
		return cause.TLSFor(rule, envoy.ClusterName{Port: port, Subset: subset.GetName()}).GetMode() == networking.ClientTLSSettings_ISTIO_MUTUAL
	}
	return isMutual(nil) || slices.ContainsFunc(rule.Spec.GetSubsets(), isMutual)
}

// requiresMutualTLS reports whether a pod of a service is STRICT on a port. Port 0 stands for any port.
func requiresMutualTLS(n *dataplane.Network, svc *mesh.Service, port int) bool {
	service := n.Service(svc.Namespace, svc.ObjectName)
	if !svc.Kubernetes || service == nil {
		return false
	}
	for _, pod := range n.Backends(service) {
		for i := range service.Spec.Ports {
			declared, proxy := &service.Spec.Ports[i], pod.Proxy()
			isUsed := pod.InMesh() && (port == 0 || int(declared.Port) == port)
			if isUsed && proxy.View.MTLSMode(pod.Namespace, proxy.Labels, dataplane.TargetPort(declared, pod)) == mesh.MTLSStrict {
				return true
			}
		}
	}
	return false
}
