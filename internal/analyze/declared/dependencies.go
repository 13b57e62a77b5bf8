package declared

import (
	"context"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
)

// Dependencies returns the hosts that a workload names only in the head mesh, and cannot reach there.
func Dependencies(ctx context.Context, head *dataplane.Network, before, after *dependency.Index) ([]*Failure, error) {
	added := dependency.NewlyNamed(before, after)
	if len(added) == 0 {
		return nil, nil
	}
	c := newChecker(ctx, head, nil)
	moved := namedByRemovedWorkloads(before, after)
	var failures []*Failure
	for _, r := range added {
		if ctx.Err() != nil || moved[addressOf(r)] || r.Undefined && c.mayBeDefined(r.Host) {
			continue
		}
		if f := c.allFail(c.dependencyRequests(r), target{}); f != nil {
			f.Declaration = result.Declaration{Kind: result.NewDependency, Object: r.Source}
			f.Host = r.Host
			f.Evidence = []result.KnownClient{r.KnownClient()}
			failures = append(failures, f)
		}
	}
	return failures, ctx.Err()
}

// address is a destination of the clients in a namespace.
type address struct {
	namespace, host string
	port            int
}

func addressOf(r dependency.Record) address { return address{r.Client.Namespace, r.Host, r.Port} }

// namedByRemovedWorkloads returns the addresses that a renamed workload can have kept. The comparison of requests covers those.
func namedByRemovedWorkloads(before, after *dependency.Index) map[address]bool {
	addresses := map[address]bool{}
	for _, r := range before.Named() {
		if _, exists := after.PodLabels(r.Client); !exists {
			addresses[addressOf(r)] = true
		}
	}
	return addresses
}

// mayBeDefined reports whether a host that no service in the input has can be harmless.
func (c *checker) mayBeDefined(host string) bool {
	view, answer := c.Mesh.Views[0], c.MeshInventory().Host(host)
	if view.OfCluster(host) {
		return answer.Presence != inventory.Absent
	}
	// An application usually has the mesh's own public URL in order to build links.
	isPublished := slices.ContainsFunc(view.VirtualServices, func(vs *mesh.VirtualService) bool {
		return slices.Contains(vs.Spec.GetHosts(), host)
	})
	return isPublished || !answer.Missing()
}

// dependencyRequests returns each request that an address can mean. It is empty if the client has no pod, or might use UDP.
func (c *checker) dependencyRequests(r dependency.Record) (examples []dataplane.Request) {
	source := dataplane.Source{Cluster: r.Source.Cluster, Namespace: r.Client.Namespace, Workload: r.Client.Name}
	client := c.Pod(source)
	if client == nil { // Flagger runs the template under another name
		source.Workload += "-primary"
		client = c.Pod(source)
	}
	if client == nil || client.IsGateway() || client.IsWaypoint() || c.mayBeInjected(client) {
		return nil
	}
	add := func(scheme dataplane.Scheme, port int) {
		examples = append(examples, dataplane.Request{Source: client.Source(), Scheme: scheme, Host: r.Name, Port: port, Path: "/"})
	}
	if r.Scheme != "" && r.Port != 0 {
		add(dataplane.Scheme(r.Scheme), r.Port)
	}
	for _, svc := range client.Proxy().View.ServicesByHost(r.Host) {
		for _, port := range svc.Ports {
			switch {
			case r.Port != 0 && r.Port != port.Number:
			case port.Protocol == mesh.UDP, client.Proxy().View.LeadsToIstiod(svc):
				return nil
			case port.Protocol.IsAuto() && r.Scheme == "":
				add(dataplane.HTTP, port.Number)
				add(dataplane.TCP, port.Number)
			default:
				add(dataplane.SchemeOf(port.Protocol), port.Number)
			}
		}
	}
	if len(examples) == 0 && r.Port != 0 { // no service declares the port
		add(dataplane.HTTP, r.Port)
		add(dataplane.TCP, r.Port)
	}
	return examples
}
