package proxymem

import (
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
)

// Counter counts the outbound resources of many scopes, and reads the resources that they share only once.
// The zero value is ready to use.
type Counter struct {
	lists    map[xdslist.Key[*result.Resource]]*ListCounts
	segments xdslist.Segments[*result.Resource, *ListCounts]
}

// ListCounts describes the resources of one xDS type.
type ListCounts struct {
	Counts
	Bytes int64 // of the encoded configuration
}

// Scope counts the resources of all types.
func (c *Counter) Scope(resources *result.Resources) (total Counts) {
	for _, xdsType := range Types {
		total.Add(&c.List(xdsType, *resources.Of(xdsType)).Counts)
	}
	return total
}

// List counts the resources of one type. The result is read-only.
func (c *Counter) List(xdsType string, list []*result.Resource) *ListCounts {
	key := xdslist.KeyOf(list)
	if known := c.lists[key]; known != nil {
		return known
	}
	sum := &ListCounts{}
	for _, segment := range c.segments.Of(list, func(part []*result.Resource) *ListCounts { return countList(xdsType, part) }) {
		sum.Add(&segment.Counts)
		sum.Bytes += segment.Bytes
	}
	if c.lists == nil {
		c.lists = map[xdslist.Key[*result.Resource]]*ListCounts{}
	}
	c.lists[key] = sum
	return sum
}

func countList(xdsType string, list []*result.Resource) *ListCounts {
	counted := &ListCounts{Counts: Count(xdsType, list)}
	for _, r := range list {
		counted.Bytes += r.Bytes
	}
	return counted
}
