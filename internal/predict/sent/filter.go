package sent

import (
	"slices"

	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	"google.golang.org/protobuf/proto"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/results/hostxds"
)

// Filter selects a part of a proxy's configuration. The zero value selects all of it.
type Filter struct {
	Type string // one of result.Types
	Host string // a full host name
	Name string // of a resource that is selected completely, whatever its host
}

// Keep removes the messages that the filter does not select, and the virtual hosts and filter chains of other hosts.
func (c *Config) Keep(f Filter) {
	for xdsType, messages := range c.Messages {
		if f.Type != "" && f.Type != xdsType {
			delete(c.Messages, xdsType)
			continue
		}
		var kept []proto.Message
		for i, resource := range *c.Resources.Of(xdsType) {
			switch {
			case f.Host+f.Name == "", resource.Name == f.Name:
				kept = append(kept, messages[i])
			case f.Host != "" && hostxds.HasResource(resource, f.Host):
				kept = append(kept, partsOfHost(messages[i], resource, f.Host))
			}
		}
		c.Messages[xdsType] = kept
	}
}

func partsOfHost(message proto.Message, resource *result.Resource, host string) proto.Message {
	isOfHost := map[string]bool{}
	for _, part := range resource.AllParts() {
		switch {
		case !hostxds.HasPart(part, host):
		case part.Match != nil:
			isOfHost[*part.Match] = true
		default:
			isOfHost[part.Name] = true
		}
	}
	if len(isOfHost) == 0 {
		return message
	}
	message = proto.Clone(message)
	switch m := message.(type) {
	case *routev3.RouteConfiguration:
		m.VirtualHosts = slices.DeleteFunc(m.VirtualHosts, func(v *routev3.VirtualHost) bool { return !isOfHost[v.GetName()] })
	case *listenerv3.Listener:
		m.FilterChains = slices.DeleteFunc(m.FilterChains, func(chain *listenerv3.FilterChain) bool {
			return resource.Service != host && !isOfHost[envoy.PartMatch(m, chain)]
		})
	}
	return message
}
