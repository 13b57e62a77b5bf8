package route

import (
	"slices"
	"sort"
	"strings"

	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	"google.golang.org/protobuf/proto"

	"github.com/mesh-audit/mesh-audit/audit/envoy"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/predict/sharedroutes"
	"github.com/mesh-audit/mesh-audit/internal/shared/xdslist"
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

// withOverrides returns a route configuration that has the parts and the message of a common list, and a namespace's overrides.
func (b *Builder) withOverrides(common *commonHosts, overrides []overriddenHost) *result.Resource {
	if common.resource.SharedParts == nil {
		b.setParts(&common.resource, b.withLastResort(common.hosts))
	}
	r := new(common.resource)
	r.Because = slices.Clone(r.Because)
	for i := range overrides {
		built := b.sharedHost(&overrides[i].host)
		position, _ := findPart(r, built.part.Name)
		r.Bytes += built.part.Bytes - r.SharedParts[position].Bytes
		r.Overrides = append(r.Overrides, result.Override{Position: position, Part: &built.part, Message: b.Retained(built.message)})
	}
	b.expandParts(r)
	return r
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
	if b.SharesParts {
		r.SharedParts = xdslist.Parts(r)
	} else {
		r.Parts = xdslist.PartValues(r)
		r.SharedParts = nil
	}
	r.Overrides = nil
}
