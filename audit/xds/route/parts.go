package route

import (
	"hash/maphash"
	"slices"
	"strings"
	"sync"

	"github.com/mesh-audit/mesh-audit/audit/envoy"
	"github.com/mesh-audit/mesh-audit/audit/result"
)

// pooledParts are the parts of a route configuration. They are large, and the two sides of a diff mostly have the same.
type pooledParts struct {
	once  sync.Once
	parts []result.Part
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

// partsOf returns the sorted parts of a route configuration, which must not be changed. It can reorder the hosts.
func (b *Builder) partsOf(name string, hosts []*builtHost) []result.Part {
	var key uint64
	for _, host := range hosts {
		if key = maphash.Comparable(partSeed, [2]uint64{key, host.identity}); host.identity == 0 {
			key = 0
			break
		}
	}
	pooled, _ := b.Pool.Intern(name, result.Digest(key), &pooledParts{}).(*pooledParts)
	pooled.once.Do(func() {
		slices.SortStableFunc(hosts, func(x, y *builtHost) int { return envoy.CompareVirtualHostParts(&x.part, &y.part) })
		pooled.parts = make([]result.Part, len(hosts))
		for i, host := range hosts {
			pooled.parts[i] = host.part
		}
	})
	return pooled.parts
}
