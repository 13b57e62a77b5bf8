package route

import (
	"hash/maphash"
	"slices"
	"strings"
	"sync"

	"github.com/mesh-audit/mesh-audit/audit/envoy"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/shared/xdslist"
)

// pooledParts are the parts of a route configuration. They are large, and the two sides of a diff mostly have the same.
type pooledParts struct {
	once  sync.Once
	first result.Resource // has only the parts
}

var partSeed = maphash.MakeSeed()

// identityOf is equal for equal parts of virtual hosts. It is 0 if the run has no digests.
func identityOf(p *result.Part) uint64 {
	if p.Digest == 0 {
		return 0
	}
	type identity struct {
		digest        result.Digest // of the message, which determines the other fields
		by            result.Ref
		service, from string
	}
	return maphash.Comparable(partSeed, identity{p.Digest, p.By, p.Service, strings.Join(p.From, "\n")})
}

// setParts sets the sorted parts of a route configuration, which must not be changed. It can reorder the hosts.
func (b *Builder) setParts(r *result.Resource, hosts []*builtHost) {
	var key uint64
	for _, host := range hosts {
		if key = maphash.Comparable(partSeed, [2]uint64{key, host.identity}); host.identity == 0 {
			key = 0
			break
		}
	}
	pooled, _ := b.Pool.Intern(r.Name, result.Digest(key), &pooledParts{}).(*pooledParts)
	pooled.once.Do(func() {
		slices.SortStableFunc(hosts, func(x, y *builtHost) int { return envoy.CompareVirtualHostParts(&x.part, &y.part) })
		parts := make([]*result.Part, len(hosts))
		for i, host := range hosts {
			parts[i] = &host.part
		}
		b.storeParts(&pooled.first, parts)
	})
	r.Parts, r.SharedParts = pooled.first.Parts, pooled.first.SharedParts
}

// storeParts replaces the parts of a route configuration. It copies them unless the run shares parts.
func (b *Builder) storeParts(r *result.Resource, parts []*result.Part) {
	r.SharedParts = parts
	if !b.SharesParts {
		r.Parts = xdslist.PartValues(r)
		r.SharedParts = nil
	}
}
