package explain

import (
	"fmt"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/cause"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/follow"
)

func (x *explainer) speaksHTTP1(p *mesh.Proxy, name string) []result.Cause {
	c := envoy.ParseClusterName(name)
	if svc := x.causes.Service(p, c.Host); svc != nil {
		if port := svc.Port(c.Port); port != nil {
			return []result.Cause{{
				Object: svc.Ref, Field: "spec.ports",
				Text: fmt.Sprintf("port %d (%q) is not declared as grpc or http2, so proxies use HTTP/1.1", c.Port, port.Name),
			}}
		}
	}
	return nil
}

const passthroughField = "spec.trafficPolicy.loadBalancer.simple"

// unaddressed names what has a gateway call the address that its client called: that is the
// gateway's own.
func unaddressed(r *follow.Round) []result.Cause {
	c, _ := r.Branch.At(calls.Cluster).Message.(*clusterv3.Cluster)
	rule := cause.Named(r.Proxy.View, c.GetMetadata())
	if c.GetType() != clusterv3.Cluster_ORIGINAL_DST || rule.IsZero() {
		return nil
	}
	return []result.Cause{{
		Object: rule, Field: passthroughField,
		Text: "PASSTHROUGH load balancing forwards the request to its original destination address, which is the gateway itself",
	}}
}

// guessed tells of a port whose protocol is not known, from the cluster that is made of it.
func (x *explainer) guessed(p *mesh.Proxy, name string) []result.Cause {
	c := envoy.ParseClusterName(name)
	svc := x.causes.Service(p, c.Host)
	if svc == nil || svc.Port(c.Port) == nil || !svc.Port(c.Port).Protocol.IsAuto() {
		return nil
	}
	text := "Envoy detects the protocol of each connection"
	if p.Kind == mesh.RouterProxy {
		text = "the gateway uses HTTP/1.1"
	}
	return []result.Cause{{
		Object: svc.Ref, Field: "spec.ports",
		Text: fmt.Sprintf("port %d (%q) declares no known protocol, so %s", c.Port, svc.Port(c.Port).Name, text),
	}}
}
