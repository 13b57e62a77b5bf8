package lint

import (
	"iter"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/reach"
)

// requestsToAny yields the requests that match a proxy's routes to the wanted clusters, each with its cluster.
func (p *Pass) requestsToAny(at *mesh.Proxy, wanted func(cluster string) bool) iter.Seq2[calls.Call, string] {
	return reach.Toward(p.Ways.Network(), at, wanted)
}

func (p *Pass) requestsTo(at *mesh.Proxy, cluster string) iter.Seq2[calls.Call, string] {
	return p.requestsFrom(at, reach.EntrancesTo(p.Ways.Network(), at, cluster), cluster)
}

func (p *Pass) requestsFrom(at *mesh.Proxy, entrances iter.Seq[calls.Entrance], cluster string) iter.Seq2[calls.Call, string] {
	return reach.TowardFrom(p.Ways.Network(), at, entrances, func(name string) bool { return name == cluster })
}

// partID identifies a virtual host or a filter chain in the configuration of a proxy.
type partID struct {
	resource    string // the route configuration or the listener
	virtualHost string
	chainMatch  string // see result.Part.Match
}

func idOfPart(r *result.Resource, part *result.Part) partID {
	if part.Match != nil {
		return partID{resource: r.Name, chainMatch: *part.Match}
	}
	return partID{resource: r.Name, virtualHost: part.Name}
}

// entrancesByPart groups a sidecar's entrances to a cluster.
func (p *Pass) entrancesByPart(at *mesh.Proxy, cluster string) map[partID][]calls.Entrance {
	byPart := map[partID][]calls.Entrance{}
	for e := range reach.EntrancesTo(p.Ways.Network(), at, cluster) {
		id := partID{resource: e.Resource, virtualHost: e.VirtualHost}
		switch {
		case e.VirtualHost != "":
		case e.Chain == nil:
			id.chainMatch = "default"
		default:
			id.chainMatch = envoy.ChainMatch(e.Chain.GetFilterChainMatch())
		}
		byPart[id] = append(byPart[id], e)
	}
	return byPart
}

// virtualHostOf returns the names of the route configuration and the virtual host that a request matched, if any.
func virtualHostOf(b *calls.Branch) (names [2]string) {
	if host := b.At(calls.VirtualHost); host != nil {
		names = [2]string{b.At(calls.Routes).Name, host.Name}
	}
	return names
}
