package change

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/lists"
	"github.com/mesh-audit/mesh-audit/internal/trace/reach"
)

// renames has an entry for each input that removes a workload, with the inputs that add its successors.
// A rename is one edit: restoring the old workload alone would hide that the new one is at fault.
type renames map[string][]string

func (x *suspectIndex) renamesOf(inputs []result.Input, comparison *reach.Comparison) renames {
	r, isAdded := renames{}, map[string]bool{}
	for i := range inputs {
		in := &inputs[i]
		isAdded[in.ID] = in.Base.IsZero()
		if in.Head.IsZero() && slices.Contains(x.byWorkload[podName{in.Base.Namespace, in.Base.Name}], in.ID) {
			r[in.ID] = nil
		}
	}
	for _, client := range comparison.Clients {
		if len(r) == 0 || !client.Renamed() {
			continue
		}
		successors := slices.DeleteFunc(x.workloadsOf(client.Pods[reach.Head]), func(id string) bool { return !isAdded[id] })
		for _, id := range x.workloadsOf(client.Pods[reach.Base]) {
			if r.isRemoved(id) {
				r[id] = distinct(append(r[id], successors...))
			}
		}
	}
	return r
}

func (r renames) isRemoved(id string) bool {
	_, found := r[id]
	return found
}

// complete adds the successors of the removed workloads among some inputs. It lists the successors first, and the removed workloads last.
func (r renames) complete(ids []string) []string {
	var successors, others, removed []string
	for _, id := range ids {
		successors = lists.AppendNew(successors, r[id]...)
	}
	for _, id := range ids {
		if r.isRemoved(id) {
			removed = append(removed, id)
		} else if !slices.Contains(successors, id) {
			others = append(others, id)
		}
	}
	return slices.Concat(successors, others, removed)
}
