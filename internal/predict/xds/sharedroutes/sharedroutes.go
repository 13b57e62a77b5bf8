package sharedroutes

import (
	"slices"
	"sort"
	"strings"

	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// Position finds a virtual host in a sidecar's unpatched route configuration. Unlike the parts of the resource,
// the message has the catch-all virtual host at the end, after the sorted ones.
func Position(rc *routev3.RouteConfiguration, name string) int {
	hosts := rc.GetVirtualHosts()
	position, _ := sort.Find(len(hosts)-1, func(i int) int { return strings.Compare(name, hosts[i].GetName()) })
	return position
}

// Overrides returns the virtual hosts that replace those of a resource's message, by their position in it.
func Overrides(r *result.Resource) map[int]*routev3.VirtualHost {
	rc, isRetained := r.Message.(*routev3.RouteConfiguration)
	if !isRetained || len(r.Overrides) == 0 {
		return nil
	}
	hosts := make(map[int]*routev3.VirtualHost, len(r.Overrides))
	for _, override := range r.Overrides {
		host, _ := override.Message.(*routev3.VirtualHost)
		hosts[Position(rc, host.GetName())] = host
	}
	return hosts
}

// Message returns the message of any resource as its proxies receive it. If there are overrides, it copies the list of virtual hosts.
func Message(r *result.Resource) any {
	overrides := Overrides(r)
	if overrides == nil {
		return r.Message
	}
	shared, _ := r.Message.(*routev3.RouteConfiguration)
	complete := &routev3.RouteConfiguration{}
	shared.ProtoReflect().Range(func(field protoreflect.FieldDescriptor, value protoreflect.Value) bool {
		complete.ProtoReflect().Set(field, value)
		return true
	})
	complete.VirtualHosts = slices.Clone(shared.GetVirtualHosts())
	for position, host := range overrides {
		complete.VirtualHosts[position] = host
	}
	return complete
}
