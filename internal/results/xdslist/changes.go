package xdslist

import (
	"cmp"
	"container/heap"
	"iter"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// CompareChanges is the order of result.Diff.Changes.
func CompareChanges(x, y *result.Change) int {
	// cmp.Or evaluates every argument, so the cheap keys are compared first.
	switch {
	case x.Kind != y.Kind:
		return slices.Index(result.ChangeKinds, x.Kind) - slices.Index(result.ChangeKinds, y.Kind)
	case x.Service != y.Service:
		return cmp.Compare(x.Service, y.Service)
	case x.Type != y.Type:
		return slices.Index(result.Types, x.Type) - slices.Index(result.Types, y.Type)
	}
	order := cmp.Or(cmp.Compare(x.Resource, y.Resource), compareOptional(x.Part, y.Part), cmp.Compare(x.To, y.To),
		slices.Compare(x.Inputs, y.Inputs))
	if order != 0 {
		return order
	}
	return cmp.Or(slices.CompareFunc(x.Before, y.Before, compareParts), slices.CompareFunc(x.After, y.After, compareParts))
}

func compareParts(p, q result.Part) int {
	return cmp.Or(cmp.Compare(p.Name, q.Name), compareOptional(p.Match, q.Match), slices.Compare(p.Domains, q.Domains),
		slices.Compare(p.To, q.To), cmp.Compare(p.Type, q.Type), compareOptional(p.Rule, q.Rule),
		compareOptional(p.Endpoints, q.Endpoints), compareOptional(p.Hosts, q.Hosts), cmp.Compare(p.Digest, q.Digest))
}

// compareOptional treats nil as the zero value.
func compareOptional[T cmp.Ordered](x, y *T) int {
	var zero T
	return cmp.Compare(*cmp.Or(x, &zero), *cmp.Or(y, &zero))
}

// Catalog returns the catalog that the folded changes share, or nil if no change is folded.
func Catalog(changes []result.Change) []result.Change {
	for i := range changes {
		if folded := changes[i].Folded; folded != nil {
			return folded.Catalog
		}
	}
	return nil
}

// WithCatalog yields the changes and their catalog. That covers every changed resource, but not all of its inputs and audiences.
func WithCatalog(changes []result.Change) iter.Seq[*result.Change] {
	return func(yield func(*result.Change) bool) {
		for _, list := range [][]result.Change{changes, Catalog(changes)} {
			for i := range list {
				if !yield(&list[i]) {
					return
				}
			}
		}
	}
}

// OfType returns the changes to one xDS type.
func OfType(changes []result.Change, xdsType string) []result.Change {
	out := []result.Change{}
	for _, c := range changes {
		if all := c.Folded; all != nil {
			some := *all
			some.Has = func(position int) bool { return all.Has(position) && all.Catalog[position].Type == xdsType }
			first := cursor{folded: &some}
			if !first.advance() {
				continue
			}
			c = first.change
			c.Folded = &some
		}
		if c.Type == xdsType {
			out = append(out, c)
		}
	}
	if Catalog(out) != nil {
		slices.SortStableFunc(out, func(x, y result.Change) int { return CompareChanges(&x, &y) })
	}
	return out
}

// Expand yields sorted changes in order, with every change that a folded one stands for. It holds one change for each Sidecar.
func Expand(changes []result.Change) iter.Seq[result.Change] {
	return func(yield func(result.Change) bool) {
		var open cursors
		for rest := changes; len(rest)+len(open) > 0; {
			if len(open) > 0 && (len(rest) == 0 || CompareChanges(&open[0].change, &rest[0]) < 0) {
				if !yield(open.take()) {
					return
				}
				continue
			}
			if folded := rest[0].Folded; folded != nil {
				first := &cursor{folded: folded}
				first.advance()
				heap.Push(&open, first)
			} else if !yield(rest[0]) {
				return
			}
			rest = rest[1:]
		}
	}
}

// cursor reads folded changes in order.
type cursor struct {
	folded *result.FoldedChanges
	next   int // position in the catalog
	change result.Change
}

// advance reads the next change. It returns false at the end.
func (c *cursor) advance() bool {
	for position := c.next; position < len(c.folded.Catalog); position++ {
		if c.folded.Has(position) {
			c.change = c.folded.Expand(position)
			c.next = position + 1
			return true
		}
	}
	return false
}

// cursors is a heap.
type cursors []*cursor

// take removes the first change.
func (h *cursors) take() result.Change {
	first := (*h)[0]
	change := first.change
	hasMore := first.advance()
	if hasMore {
		heap.Fix(h, 0)
	} else {
		heap.Pop(h)
	}
	return change
}

func (h cursors) Len() int           { return len(h) }
func (h cursors) Less(i, j int) bool { return CompareChanges(&h[i].change, &h[j].change) < 0 }
func (h cursors) Swap(i, j int)      { h[i], h[j] = h[j], h[i] }
func (h *cursors) Push(c any)        { *h = append(*h, c.(*cursor)) }

func (h *cursors) Pop() any {
	last := (*h)[len(*h)-1]
	*h = (*h)[:len(*h)-1]
	return last
}
