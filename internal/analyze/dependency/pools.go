package dependency

import (
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// poolRecords returns the Services that gateways need for their InferencePools, apart from the known pickers, which are callouts.
func (x *Index) poolRecords() (list []Record) {
	callouts := dataplane.NewCallouts(x.mesh)
	for _, view := range x.mesh.Views {
		for _, proxy := range view.Proxies {
			for _, pool := range callouts.Pools(proxy) {
				list = append(list, servicesOfPool(proxy, pool)...)
			}
		}
	}
	return list
}

func servicesOfPool(gateway *mesh.Proxy, pool *dataplane.Pool) (list []Record) {
	client := ClientOf(gateway.Pod)
	for _, svc := range gateway.View.Services {
		switch {
		case !svc.Kubernetes || svc.Namespace != pool.Ref.Namespace:
		case svc.Host == pool.Host:
			list = append(list, Record{Client: client, Host: svc.Host, Kind: Route, Source: pool.Route, relation: "destination of"})
		case pool.Picker == nil:
			list = append(list, Record{
				Client: client, Host: svc.Host, Kind: Proxy, Weak: true, Source: pool.Ref, relation: "possible endpoint picker of",
			})
		}
	}
	return list
}
