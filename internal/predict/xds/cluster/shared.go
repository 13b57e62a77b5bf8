package cluster

import (
	"cmp"
	"sync"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/resource/edits"
)

// sharedCache has the clusters and load assignments of views that differ at most in their Sidecars and Service exports.
// Several builders can use it concurrently.
type sharedCache struct {
	clusters    byService[clusterKey, *clusterSet]
	assignments byService[assignmentKey, assigned]
}

// byService identifies a service by its index, because each view has its own copy.
type byService[K comparable, V any] struct {
	mu     sync.Mutex
	values map[serviceKey[K]]V
}

type serviceKey[K comparable] struct {
	index int // -1 without a service
	rest  K
}

// get returns the value for a service, which can be nil. The rest of the key must not point to the service.
func (c *byService[K, V]) get(svc *mesh.Service, rest K, build func() V) V {
	key := serviceKey[K]{-1, rest}
	if svc != nil {
		key.index = svc.Index
	}
	c.mu.Lock()
	value, found := c.values[key]
	c.mu.Unlock()
	if found {
		return value
	}
	value = build()
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.values == nil {
		c.values = map[serviceKey[K]]V{}
	}
	c.values[key] = value
	return value
}

// sharedSet returns the clusters of a service port. Patches and DNS resolution can add reasons, exclusions and gaps,
// which each builder must record, so clusters that have any are not shared.
func (cb *clusterBuilder) sharedSet(key clusterKey, rule *scope.DestinationRule) *clusterSet {
	svc := key.service
	build := func() *clusterSet { return cb.buildSet(svc, key.port, rule, key.sniDNAT) }
	recordsDecisions := key.shape.Value().patches != nil || svc.Resolution == mesh.DynamicDNS
	if recordsDecisions || !cb.Retain || edits.NoShortcuts { // a run without messages must stay small
		return build()
	}
	key.service = nil
	if !resolvesByDNS(svc) {
		return cb.shared.clusters.get(svc, key, build)
	}
	var own *clusterSet
	shared := cb.shared.clusters.get(svc, key, func() *clusterSet {
		if cb.recordsAnything(func() { own = build() }) {
			return nil
		}
		return own
	})
	if set := cmp.Or(shared, own); set != nil {
		return set
	}
	return build()
}

// recordsAnything runs a function, and reports whether it records an exclusion or a gap, even a known one.
func (cb *clusterBuilder) recordsAnything(build func()) bool {
	var exclusions []scope.Exclusion
	found := cb.GapsOf(func() { exclusions = cb.Rec.During(build) })
	for _, gap := range found {
		cb.AddGap(gap)
	}
	return len(exclusions)+len(found) > 0
}

func (cb *clusterBuilder) sharedAssignment(key assignmentKey, subset string) assigned {
	rest := key
	rest.service = nil
	return cb.shared.assignments.get(key.service, rest, func() assigned { return cb.assign(key, subset) })
}
