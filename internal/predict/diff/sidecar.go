package diff

import (
	"cmp"
	"math/big"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
)

// narrowing compares a pair of scopes whose Sidecar changed, in time proportional to the smaller scope.
type narrowing struct {
	wide     *wideScope
	sidecars *cause
	items    itemSets   // what only the wide scope has
	divided  []typeName // the resources that both scopes have, and of which items has parts
	others   []*found   // all other changes
}

// narrow returns nil if the scopes have to be compared resource by resource.
func (c *comparer) narrow(x *pairView) *narrowing {
	if c.catalog == nil || len(c.changed(scopeEvidence(x, nil))) == 0 || len(c.refusals()) > 0 {
		return nil
	}
	wide := c.wideScopeOf(x)
	if wide == nil {
		return nil
	}
	n := &narrowing{wide: wide, sidecars: c.causeOf(wide.kind, scopeEvidence(x, nil)), items: itemSets{}}
	n.items.addAll(wide.items, n.sidecars)
	for _, xdsType := range result.Types {
		if slices.Contains(result.CommonTypes, xdsType) {
			c.narrowList(x, n, xdsType)
		} else if !isAmbientType(xdsType) {
			n.others = append(n.others, c.sharedList(x, xdsType)...)
		}
	}
	mayEndMove := func(f *found) bool {
		return f.Kind != wide.kind && (len(f.Before) == 0 || len(f.After) == 0) && x.signature(f) != ""
	}
	if slices.ContainsFunc(n.others, mayEndMove) {
		return nil
	}
	return n
}

func (c *comparer) narrowList(x *pairView, n *narrowing, xdsType string) {
	wide, narrow := oriented(n.wide.kind, x.base, x.head)
	kept := *narrow.shared(xdsType)
	if xdsType == "eds" { // a cluster can explain why its endpoints are missing
		kept = slices.Concat(kept, *narrow.shared("cds"))
	}
	var names []string
	for _, r := range kept {
		names = append(names, r.Name)
	}
	var common []*result.Resource
	for _, name := range distinct(names) {
		if r := xdslist.Find(*wide.shared(xdsType), name); r != nil {
			common = append(common, r)
			n.items.remove(c.wideResourceOf(n.wide, xdsType, r).item, n.sidecars)
		}
	}
	for base, head := range xdslist.ByName(oriented(n.wide.kind, common, *narrow.shared(xdsType))) {
		switch {
		case base == nil || head == nil:
			n.others = append(n.others, whole(xdsType, base, head))
		case divided(xdsType):
			n.others = append(n.others, c.narrowParts(n, xdsType, base, head)...)
		default:
			n.others = append(n.others, c.resource(xdsType, base, head)...)
		}
	}
}

// narrowParts adds the parts that only the wide scope has to the items, and returns the other changes of a resource.
func (c *comparer) narrowParts(n *narrowing, xdsType string, base, head *result.Resource) []*found {
	wide, narrow := oriented(n.wide.kind, base, head)
	// The service of the narrow resource is evidence for all parts.
	namesOtherCause := narrow.Service != wide.Service && len(c.changed(c.serviceEvidence(nil, &found{base: narrow}))) > 0
	if wide.PartCount() <= narrow.PartCount() || namesOtherCause {
		return c.resource(xdsType, base, head)
	}
	known := c.wideResourceOf(n.wide, xdsType, wide)
	c.addParts(n.wide, xdsType, wide, known)
	if known.parts == nil {
		return c.resource(xdsType, base, head)
	}
	fallback := cmp.Or(c.causeOf(n.wide.kind, c.reasonEvidence(nil, &found{base: base, head: head})), n.sidecars)
	n.items.addAll(known.partSets, fallback)
	n.divided = append(n.divided, typeName{xdsType, wide.Name})
	var positions []int
	for _, part := range narrow.AllParts() {
		if position, found := findPart(wide, xdslist.PartKey(part)); found {
			positions = append(positions, position)
		}
	}
	slices.Sort(positions)
	common := make([]*result.Part, 0, len(positions))
	for _, position := range slices.Compact(positions) {
		common = append(common, wide.PartAt(position))
		n.items.remove(known.partAt(position), fallback)
	}
	before, after := oriented(n.wide.kind, common, xdslist.Parts(narrow))
	return changedParts(xdsType, base, head, before, after)
}

// orderedItems returns the items as changes if their order can matter. It cannot if one Sidecar causes every change, alone
// or together with the Sidecar that it replaces.
func (c *comparer) orderedItems(n *narrowing) (changes []*found) {
	var causes [][]string
	for by, numbers := range n.items {
		if numbers.Sign() != 0 {
			causes = append(causes, by.inputs)
		}
	}
	for _, f := range n.others {
		if !changesOnlyFilters(f) { // the same destinations need no order
			causes = append(causes, f.Inputs)
		}
	}
	causes = slices.DeleteFunc(causes, func(inputs []string) bool { return slices.Equal(inputs, n.sidecars.inputs) })
	causes = slices.CompactFunc(causes, slices.Equal)
	if len(causes) == 0 || len(causes) == 1 && len(causes[0]) == 1 && slices.Contains(n.sidecars.inputs, causes[0][0]) {
		return nil
	}
	for by, numbers := range n.items {
		for number := range numbersIn(numbers) {
			if c.catalog.items[number].Type != "eds" {
				f := &found{Change: c.catalog.complete(number)}
				f.Inputs = by.inputs
				changes = append(changes, f)
			}
		}
	}
	return changes
}

// addItems records the items for a pair of groups, except those of the resources that were compared for these groups alone.
func (c *comparer) addItems(p *pair, n *narrowing, compared map[typeName]bool) {
	except := new(big.Int)
	for name := range compared {
		r := xdslist.Find(*n.wide.Resources.Of(name.xdsType), name.name)
		if known := c.catalog.resources[resourceSide{r, n.wide.kind}]; known != nil {
			except.SetBit(except, known.number, 1)
			for _, numbers := range known.partSets {
				except.Or(except, numbers)
			}
		}
	}
	for by, numbers := range n.items {
		if except.Sign() != 0 {
			numbers = new(big.Int).AndNot(numbers, except)
		}
		if numbers.Sign() != 0 {
			by.add(p, n.wide, numbers)
			p.changed = true
		}
	}
}
