package cause

import (
	"fmt"

	networking "istio.io/api/networking/v1alpha3"
	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/yamltext"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// grant is the ReferenceGrant for want of which a reference is refused.
func (s *site) grant(c *result.Cause) (out []result.Fix) {
	for _, idle := range s.mesh.Idle {
		if idle.Missing.Kind != "ReferenceGrant" || idle.Object != c.Object || idle.Field != c.Field {
			continue
		}
		from, to := idle.Object.Kind, "Service"
		if from == snapshot.GatewayKind || from == "ListenerSet" {
			to = "Secret"
		}
		if from == snapshot.GatewayKind {
			from = "Gateway"
		}
		ref := result.Ref{Kind: "ReferenceGrant", Namespace: idle.Missing.Namespace, Name: idle.Object.Namespace + "-" + idle.Missing.Name}
		out = append(out, result.Fix{Object: ref,
			YAML: yamltext.Sprintf("apiVersion: %s/v1beta1\nkind: ReferenceGrant\nmetadata: {name: %s, namespace: %s}\nspec:\n"+
				"  from: [{group: %s, kind: %s, namespace: %s}]\n  to: [{group: \"\", kind: %s, name: %s}]",
				gw.GroupName, ref.Name, ref.Namespace, gw.GroupName, from, idle.Object.Namespace, to, idle.Missing.Name)})
	}
	return out
}

// backendPorts make backends of the Gateway API that name a service's missing port name
// one that it has.
func (s *site) backendPorts(svc *mesh.Service) (out []result.Fix) {
	for _, vs := range s.Proxy.View.VirtualServices {
		add := func(section string, i, j int, d *networking.Destination) {
			of, field := vs.Destination(section, i, j)
			if of.Kind == "Ingress" || d.GetHost() != svc.Host || int(d.GetPort().GetNumber()) != s.Cluster.Port {
				return
			}
			for _, port := range svc.Ports {
				if port.Number != s.Cluster.Port {
					out = append(out, result.Fix{Object: of, Field: field, YAML: fmt.Sprintf("port: %d", port.Number)})
				}
			}
		}
		if vs.MadeOf == nil {
			continue
		}
		for i, route := range vs.Spec.GetHttp() {
			for j, to := range route.GetRoute() {
				add("http", i, j, to.GetDestination())
			}
		}
		for i, route := range vs.Spec.GetTls() {
			for j, to := range route.GetRoute() {
				add("tls", i, j, to.GetDestination())
			}
		}
		for i, route := range vs.Spec.GetTcp() {
			for j, to := range route.GetRoute() {
				add("tcp", i, j, to.GetDestination())
			}
		}
	}
	return out
}
