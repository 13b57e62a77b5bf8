package route

import (
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	"google.golang.org/protobuf/proto"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/contribution"
)

// noteOwner records the resource that defines the routes of a VirtualService's i-th HTTP rule.
func (b *Builder) noteOwner(routes []*routev3.Route, vs *mesh.VirtualService, i int) {
	if !b.Attribute {
		return
	}
	owner := vs.Meta
	if origin, found := vs.Origins[i]; found {
		owner = origin.Object
	}
	for _, r := range routes {
		b.routes.owners[r] = owner
	}
}

// Contributions divides the size of a host's routes between the resources that define them.
func (b *Builder) Contributions(routes []*routev3.Route, host string) []result.Contribution {
	var sum contribution.Sum
	for _, r := range routes {
		if owner := b.routes.owners[r]; owner != nil {
			sum.Add(result.Contribution{Object: owner.Ref(), Host: host, Bytes: envoy.FieldBytes(int64(proto.Size(r))), Count: 1})
		}
	}
	return sum.List
}

// hostContributions returns the bytes that routes add to a sidecar's virtual hosts. A service would have a default route anyway.
func (b *Builder) hostContributions(hosts []virtualHost) (out []result.Contribution) {
	for i := 0; b.Attribute && i < len(hosts); i++ {
		switch vh := &hosts[i]; {
		case vh.routes == nil || vh.routes.vs == nil:
		case vh.service == nil:
			out = append(out, contribution.Scale(vh.routes.contributions, "", b.virtualHostPartBytes(vh))...)
		default:
			replaced := b.defaultRouteSet(b.routes.current.scope, b.routes.current.proxy, vh.service, vh.port)
			out = append(out, contribution.Scale(vh.routes.contributions, vh.service.Host, vh.routes.bytes-replaced.bytes)...)
		}
	}
	return out
}

// gatewayContributions attributes each virtual host of a gateway to its routes.
func (b *Builder) gatewayContributions(hosts []*routerVirtualHost) (out []result.Contribution) {
	for i := 0; b.Attribute && i < len(hosts); i++ {
		vh := hosts[i].VirtualHost
		service, size := soleHost(envoy.RouteTargets(vh.Routes)), envoy.FieldBytes(int64(proto.Size(vh)))
		out = append(out, contribution.Scale(b.Contributions(vh.Routes, ""), service, size)...)
	}
	return out
}
