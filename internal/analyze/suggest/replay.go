package suggest

import (
	"fmt"

	"github.com/mesh-audit/mesh-audit/audit"
	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/analyze/reach"
)

// replay compares the outcomes of observed requests in two meshes, with the tracer and the equivalence that diff uses.
// Equal xDS shows that a client's proxy treats all requests to a host as before. A trace adds DNS and the later hops.
type replay struct {
	before   *dataplane.Network
	requests map[*client][]tracedRequest
}

type tracedRequest struct {
	dataplane.Request
	before reach.Summary
}

func networkOf(c *audit.Computation) *dataplane.Network {
	return dataplane.FromAudit(c.Mesh(), c.Audit)
}

// check returns the reason why a mesh is unsafe for some clients, or "". Requests to the added hosts are meant to change.
func (r *replay) check(after *dataplane.Network, clients []*client, added needs) string {
	for _, c := range clients {
		for _, request := range r.requestsOf(c) {
			if added.has(request.Host) {
				continue
			}
			if paths, err := after.Trace(request.Request); err != nil || !request.before.Equal(new(reach.Summarize(paths))) {
				return fmt.Sprintf("Requests from %s/%s to %s:%d would have a different outcome.", c.namespace, c.name, request.Host, request.Port)
			}
		}
	}
	return ""
}

// requestsOf returns a request for each port of a running sidecar's observed hosts, unless that request already fails.
func (r *replay) requestsOf(c *client) []tracedRequest {
	out, known := r.requests[c]
	if known || len(c.proxies) == 0 || c.proxies[0].Kind != mesh.SidecarProxy {
		return out
	}
	proxy := c.proxies[0]
	source := dataplane.Source{Namespace: proxy.Namespace, Pod: proxy.Name, Cluster: proxy.Home.RemoteName()}
	for _, host := range sortedKeys(c.observed) {
		for _, svc := range proxy.View.ServicesByHost(host) {
			for _, port := range svc.Ports {
				request := dataplane.Request{Source: source, Scheme: dataplane.SchemeOf(port.Protocol), Host: host, Port: port.Number}
				if paths, err := r.before.Trace(request); err == nil && port.Protocol != mesh.UDP {
					if before := reach.Summarize(paths); !before.AlwaysFails() {
						out = append(out, tracedRequest{request, before})
					}
				}
			}
		}
	}
	r.requests[c] = out
	return out
}
