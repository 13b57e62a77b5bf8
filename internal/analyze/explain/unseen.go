package explain

import (
	"fmt"
	"net/netip"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
)

// unseenService names a gateway's Service if istiod does not see it. istiod then cannot translate
// the port of a Gateway server to the Service's target port.
func (x *explainer) unseenService(p *mesh.Proxy, port int) (out []result.Cause) {
	network := x.ways.Network()
	gateway := network.PodOf(p)
	if !x.ways.Client(p).Binds(netip.AddrPortFrom(gateway.Address, uint16(port))) {
		return nil
	}
	for _, point := range network.EntryPoints(gateway) {
		svc := network.In(gateway.Cluster).Service(point.Namespace, point.Service)
		if svc == nil || point.Port != port || len(p.View.ServicesByHost(p.View.KubernetesHost(svc.Name, svc.Namespace))) > 0 {
			continue
		}
		out = append(out, result.Cause{Object: svc.Ref(), Field: "spec.ports", Text: fmt.Sprintf("istiod does not see this Service "+
			"(check discoverySelectors), so the gateway listens on port %d instead of target port %d", port, point.TargetPort)})
	}
	return out
}
