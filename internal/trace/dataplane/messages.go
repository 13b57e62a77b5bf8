package dataplane

import (
	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	endpointv3 "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/sharedroutes"
	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
)

// messageLists extracts the Envoy messages of predicted resources. It reads the resources that scopes share only once.
type messageLists struct {
	listeners   messageList[*listenerv3.Listener]
	checked     xdslist.Segments[*listenerv3.Listener, []*listenerv3.Listener] // see alwaysChecked
	clusters    messageList[*clusterv3.Cluster]
	assignments messageList[*endpointv3.ClusterLoadAssignment]
}

type messageList[M any] struct {
	recent   xdslist.Recent
	segments xdslist.Segments[*result.Resource, []M]
}

func (l *messageList[M]) of(resources []*result.Resource) []M {
	return xdslist.Cached(&l.recent, resources, func(list []*result.Resource) []M { return xdslist.Convert(&l.segments, list, messages[M]) })
}

// all returns read-only lists.
func (l *messageLists) all(resources result.Resources) calls.Messages {
	m := l.toCheck(resources, Risk{Clusters: true})
	m.Assignments = l.assignments.of(resources.EDS)
	m.Overrides = overridesOf(resources.RDS)
	return m
}

// toCheck omits the long lists that cannot contain a rejected resource.
func (l *messageLists) toCheck(resources result.Resources, risk Risk) calls.Messages {
	m := calls.Messages{
		Listeners:  l.listeners.of(resources.LDS),
		Routes:     messages[*routev3.RouteConfiguration](resources.RDS),
		Extensions: messages[*corev3.TypedExtensionConfig](resources.ECDS),
	}
	if risk.Clusters {
		m.Clusters = l.clusters.of(resources.CDS)
	}
	return m
}

func messages[M any](resources []*result.Resource) []M {
	list := make([]M, 0, len(resources))
	for _, r := range resources {
		if m, ok := r.Message.(M); ok {
			list = append(list, m)
		}
	}
	return list
}

// overridesOf returns the value for calls.Messages.Overrides.
func overridesOf(routes []*result.Resource) map[string]map[int]*routev3.VirtualHost {
	var byName map[string]map[int]*routev3.VirtualHost
	for _, r := range routes {
		if len(r.Overrides) == 0 {
			continue
		}
		if byName == nil {
			byName = map[string]map[int]*routev3.VirtualHost{}
		}
		byName[r.Name] = sharedroutes.Overrides(r)
	}
	return byName
}
