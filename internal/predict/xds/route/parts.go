package route

import (
	"slices"
	"sort"
	"strings"

	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	"google.golang.org/protobuf/proto"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/sharedroutes"
	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
)

// setParts sets the size, the SharedParts and the message of an unpatched route configuration.
func (b *Builder) setParts(r *result.Resource, hosts []virtualHost) {
	rc := sidecarConfiguration(r.Name)
	r.Bytes = int64(proto.Size(rc))
	r.Digest = b.Digests.Of(rc)
	r.Message = b.Retained(rc)
	r.Objects = objectsOf(hosts)
	r.SharedParts = make([]*result.Part, len(hosts))
	if b.Retain && len(hosts) > 0 {
		rc.VirtualHosts = make([]*routev3.VirtualHost, len(hosts))
	}
	for i := range hosts {
		built := b.sharedHost(&hosts[i])
		r.Bytes += built.part.Bytes
		r.SharedParts[i] = &built.part
		if b.Retain {
			rc.VirtualHosts[i] = built.message
		}
	}
	slices.SortStableFunc(r.SharedParts, envoy.CompareVirtualHostParts)
}

// withOverrides returns the route configuration of a namespace. Short names become its Overrides. Any other difference
// gives it a complete list, which points to the common virtual hosts, so that no reader can miss another route.
func (b *Builder) withOverrides(o *hostOverrides) *result.Resource {
	if o.common.resource.SharedParts == nil {
		b.setParts(&o.common.resource, b.withLastResort(o.common.hosts))
	}
	r := new(o.common.resource)
	b.summarize(r, o)
	if len(o.removed)+len(o.added) > 0 {
		b.spliceParts(r, o)
	}
	for i := range o.shortNames {
		built := b.sharedHost(&o.shortNames[i].host)
		position, _ := findPart(r, built.part.Name)
		r.Bytes += built.part.Bytes - r.SharedParts[position].Bytes
		r.Overrides = append(r.Overrides, result.Override{Position: position, Part: &built.part, Message: b.Retained(built.message)})
	}
	b.expandParts(r)
	return r
}

// spliceParts removes and adds virtual hosts in a copy of the common route configuration.
func (b *Builder) spliceParts(r *result.Resource, o *hostOverrides) {
	var removed []int // the parts include the last resort, so their positions differ
	for _, i := range o.removed {
		position, _ := findPart(r, o.common.hosts[i].name)
		removed = append(removed, position)
		r.Bytes -= r.SharedParts[position].Bytes
	}
	var parts []*result.Part
	var messages []*routev3.VirtualHost
	for i := range o.added {
		built := b.sharedHost(&o.added[i])
		parts = append(parts, &built.part)
		messages = append(messages, built.message)
		r.Bytes += built.part.Bytes
	}
	r.SharedParts = xdslist.Splice(r.SharedParts, removed, parts, envoy.CompareVirtualHostParts)
	common, isRetained := r.Message.(*routev3.RouteConfiguration)
	if !isRetained {
		return
	}
	lastResort := common.GetVirtualHosts()[len(o.common.hosts)]
	rc := sidecarConfiguration(r.Name)
	rc.VirtualHosts = xdslist.Splice(common.GetVirtualHosts(), o.removed, messages, func(listed, added *routev3.VirtualHost) int {
		if listed == lastResort {
			return 1
		}
		return strings.Compare(listed.GetName(), added.GetName())
	})
	r.Message = rc
}

func findPart(r *result.Resource, name string) (position int, found bool) {
	return sort.Find(r.PartCount(), func(i int) int { return strings.Compare(name, r.PartAt(i).Name) })
}

// expandParts gives a new route configuration its own copy of whatever the run does not share.
func (b *Builder) expandParts(r *result.Resource) {
	if b.SharesRoutes {
		return
	}
	r.Message = sharedroutes.Message(r)
	r.Parts = xdslist.PartValues(r)
	r.SharedParts = nil
	r.Overrides = nil
}
