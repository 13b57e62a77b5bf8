package change

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// markAssumedServices marks the requests that start to work only if a Service exists that the input lacks.
func markAssumedServices(d *result.Diff, head *snapshot.Snapshot) {
	isAssumed := func(answer result.Answer) bool {
		_, assumed := inventory.AssumedBackend(head, answer.Service)
		return assumed
	}
	for i := range d.Calls {
		c := &d.Calls[i]
		c.ToAssumedService = c.Fate == fixed && slices.ContainsFunc(c.After.AnsweredBy, isAssumed)
	}
}
