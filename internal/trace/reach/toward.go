package reach

import (
	"context"
	"errors"
	"iter"
	"net/netip"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

var errEnough = errors.New("no more requests are needed")

// Toward yields the requests that match a proxy's routes to the wanted clusters, each with such a
// cluster. It is the search of Compare, started at those routes. The caller can stop wanting a
// cluster at any time.
func Toward(n *dataplane.Network, proxy *mesh.Proxy, wanted func(cluster string) bool) iter.Seq2[calls.Call, string] {
	return TowardFrom(n, proxy, n.Analyzer.Entrances(n.EnvoyOf(proxy, calls.Outbound), wanted), wanted)
}

// EntrancesTo yields a proxy's filter chains and virtual hosts that route to a cluster.
func EntrancesTo(n *dataplane.Network, proxy *mesh.Proxy, cluster string) iter.Seq[calls.Entrance] {
	return n.Analyzer.EntrancesTo(n.EnvoyOf(proxy, calls.Outbound), cluster)
}

// TowardFrom is like Toward, but starts only at some entrances.
func TowardFrom(
	n *dataplane.Network, proxy *mesh.Proxy, entrances iter.Seq[calls.Entrance], wanted func(cluster string) bool,
) iter.Seq2[calls.Call, string] {
	return toward(n, proxy, entrances, wanted, func(call calls.Call, _ calls.Walk) []dataplane.Path { return n.TraceCall(proxy, "", call) })
}

// TowardFirstHop is like Toward, for one cluster and a caller that examines only the proxy's own decisions.
// It is much cheaper, because it derives no requests from the rules of the proxies behind it.
func TowardFirstHop(n *dataplane.Network, proxy *mesh.Proxy, cluster string) iter.Seq2[calls.Call, string] {
	pod := n.PodOf(proxy)
	wanted := func(name string) bool { return name == cluster }
	return toward(n, proxy, EntrancesTo(n, proxy, cluster), wanted, func(call calls.Call, walk calls.Walk) (paths []dataplane.Path) {
		flow := &dataplane.Flow{Call: call, Request: &dataplane.Request{}, From: pod, At: pod}
		for i := range walk {
			step := &dataplane.Step{Hop: dataplane.Envoy, Flow: flow, Envoy: &walk[i], Outcome: dataplane.Outcome{Outcome: walk[i].Outcome}}
			paths = append(paths, dataplane.Path{Share: walk[i].Share, Steps: []*dataplane.Step{step}, Outcome: step.Outcome})
		}
		return paths
	})
}

// toward learns further requests from the paths that trace returns for a request and the proxy's decisions about it.
func toward(
	n *dataplane.Network, proxy *mesh.Proxy, entrances iter.Seq[calls.Entrance], wanted func(string) bool,
	trace func(calls.Call, calls.Walk) []dataplane.Path,
) iter.Seq2[calls.Call, string] {
	return func(yield func(calls.Call, string) bool) {
		config, stopped := n.EnvoyOf(proxy, calls.Outbound), false
		for entrance := range entrances {
			e := explorerAt(n, proxy, &entrance)
			e.send = func(_ *dataplane.Network, r dataplane.Request) ([]dataplane.Path, error) {
				for len(entrance.Clusters) > 0 && !wanted(entrance.Clusters[0]) {
					entrance.Clusters = entrance.Clusters[1:]
				}
				if len(entrance.Clusters) == 0 {
					return nil, errEnough
				}
				call := entrance.Call
				if call.Source = netip.AddrPortFrom(r.Source.Address, call.Source.Port()); r.Scheme.IsHTTP() {
					call.Method, call.Path, call.Header = r.Method, r.Path, r.Header
				}
				walk := config.Follow(call)
				targets := n.Analyzer.Targets(&walk[0])
				if i := slices.IndexFunc(targets, wanted); i >= 0 && !yield(call, targets[i]) {
					stopped = true
					return nil, errEnough
				}
				return trace(call, walk), nil
			}
			if _ = e.run(context.Background()); stopped { // errEnough is the only possible error
				return
			}
		}
	}
}

func explorerAt(n *dataplane.Network, proxy *mesh.Proxy, entrance *calls.Entrance) *explorer {
	call, source := &entrance.Call, dataplane.Source{Address: calls.Caller}
	if proxy.Kind == mesh.SidecarProxy { // only the clients of a gateway can choose their address
		source.Namespace = proxy.Namespace
	}
	d := &Destination{Request: dataplane.Request{Scheme: dataplane.HTTP, Host: hostOf(call.Authority), Port: int(call.Destination.Port())}}
	if call.Protocol == calls.TCP {
		d.Request.Scheme = dataplane.TCP
	}
	return &explorer{
		networks: []*dataplane.Network{n}, sources: []dataplane.Source{source}, destination: d, budget: DefaultBudget,
		firstPaths: entrance.Paths, visit: func(*Trace) {}, limited: func(Limit) {},
		// A policy that allows /cart/* behind a rewrite of /cart/ to / is a mistake, although /cart/cart/ works.
		plausiblePaths: true,
	}
}
