package listener

import (
	"sync"

	"github.com/mesh-audit/mesh-audit/internal/resource/edits"
)

// outboundCache has the outbound listeners of all builders for the same policies, EnvoyFilters and settings.
// Several builders can use it concurrently.
type outboundCache struct {
	mu        sync.Mutex
	ids       map[any]int
	listeners map[contentKey]*builtListener
}

func newOutboundCache() *outboundCache {
	return &outboundCache{ids: map[any]int{}, listeners: map[contentKey]*builtListener{}}
}

// id numbers a comparable value. It keeps the value's pointers alive, so that no other object gets their addresses.
func (c *outboundCache) id(value any) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	id := c.ids[value]
	if id == 0 {
		id = len(c.ids) + 1
		c.ids[value] = id
	}
	return id
}

// get returns a copy, because each builder adds its own sizes and scopes to it.
func (c *outboundCache) get(key contentKey, build func() *builtListener) *builtListener {
	c.mu.Lock()
	known := c.listeners[key]
	c.mu.Unlock()
	if known == nil {
		known = build()
		c.mu.Lock()
		c.listeners[key] = known
		c.mu.Unlock()
	}
	return new(*known)
}

// builtFor builds each distinct listener once. With 360 nodes, that saves a fifth of the CPU time of scope and lint.
func (o *outboundBuilder) builtFor(e *listenerEntry) *builtListener {
	build := func() *builtListener { return o.measure(o.message(e)) }
	key, hasKey := o.contentKeyOf(e)
	if !hasKey || edits.NoShortcuts {
		return build()
	}
	built := o.listeners.built[key]
	if built != nil {
		return built
	}
	if o.patches != nil { // the listener refers to reasons in this builder's recorder
		built = build()
	} else {
		built = o.outbound.get(key, build)
	}
	o.listeners.built[key] = built
	return built
}
