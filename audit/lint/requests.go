package lint

import (
	"iter"

	"github.com/mesh-audit/mesh-audit/audit/calls"
	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/internal/analyze/reach"
)

// requestsToAny yields the requests that match a proxy's routes to the wanted clusters, each with its cluster.
func (p *Pass) requestsToAny(at *mesh.Proxy, wanted func(cluster string) bool) iter.Seq2[calls.Call, string] {
	return reach.Toward(p.Ways.Network(), at, wanted)
}

func (p *Pass) requestsTo(at *mesh.Proxy, cluster string) iter.Seq2[calls.Call, string] {
	return p.requestsToAny(at, func(name string) bool { return name == cluster })
}

// virtualHostOf returns the names of the route configuration and the virtual host that a request matched, if any.
func virtualHostOf(b *calls.Branch) (names [2]string) {
	if host := b.At(calls.VirtualHost); host != nil {
		names = [2]string{b.At(calls.Routes).Name, host.Name}
	}
	return names
}
