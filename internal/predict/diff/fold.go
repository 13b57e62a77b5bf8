package diff

import (
	"fmt"
	"maps"
	"math/big"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
)

// cause is a set of inputs, with the items that it removes or with those that it adds.
type cause struct {
	inputs       []string
	onlySidecars bool
	effects      []*effectOnPairs // in the order of their first pairs
	bySet        map[*big.Int]*effectOnPairs
	folded       big.Int // the items that become one change
}

// effectOnPairs is a set of items that some pairs of groups lose or gain.
type effectOnPairs struct {
	pairs []int
	wide  *wideScope
	items *big.Int
}

func (c *cause) add(p *pair, wide *wideScope, items *big.Int) {
	if c.bySet[items] == nil {
		c.bySet[items] = &effectOnPairs{wide: wide, items: items}
		c.effects = append(c.effects, c.bySet[items])
	}
	c.bySet[items].pairs = append(c.bySet[items].pairs, p.index)
}

// fold turns the recorded items into entries. Those that all proxies of a Sidecar share become one entry.
func (c *comparer) fold() {
	if c.catalog == nil || len(c.catalog.causes) == 0 {
		return
	}
	c.chooseFolded()
	used := new(big.Int)
	for _, by := range c.catalog.causes {
		used.Or(used, &by.folded)
	}
	items := c.catalog.items
	numbers := slices.SortedFunc(numbersIn(used), func(x, y int) int { return xdslist.CompareChanges(&items[x], &items[y]) })
	sorted := c.catalog.list(numbers)
	for _, key := range slices.Sorted(maps.Keys(c.catalog.causes)) {
		by := c.catalog.causes[key]
		c.addUnfolded(by)
		if by.folded.Sign() != 0 {
			c.entries = append(c.entries, by.foldedEntry(sorted, numbers))
		}
	}
}

// chooseFolded selects the items that have exactly the proxies of their cause as their audience.
func (c *comparer) chooseFolded() {
	for _, by := range c.catalog.causes {
		if by.onlySidecars && len(by.effects) > 0 {
			by.folded.Set(by.effects[0].items)
			for _, e := range by.effects {
				by.folded.And(&by.folded, e.items)
			}
		}
	}
	for _, e := range c.entries { // other proxies have these changes too
		for _, number := range c.catalog.byName[nameOfChange(&e.change)] {
			if by := c.catalog.causes[fmt.Sprint(e.change.Kind, c.indexes(e.change.Inputs))]; by != nil {
				by.folded.SetBit(&by.folded, number, 0)
			}
		}
	}
}

// addUnfolded adds an entry for each item that is not folded.
func (c *comparer) addUnfolded(by *cause) {
	entries := map[int]*entry{}
	lastScope := map[*entry]*wideScope{}
	for _, on := range by.effects {
		for number := range numbersIn(new(big.Int).AndNot(on.items, &by.folded)) {
			e := entries[number]
			if lastScope[e] != on.wide {
				f := on.wide.change(&c.catalog.items[number])
				f.Inputs = by.inputs
				f.entry = e
				e = c.entryOf(f, on.pairs[0])
				entries[number] = e
				lastScope[e] = on.wide
			}
			e.blocks = append(e.blocks, on.pairs)
		}
	}
}

// foldedEntry returns the entry for the folded items. numbers has the item number of each position in the sorted catalog.
func (c *cause) foldedEntry(sorted []result.Change, numbers []int) *entry {
	e := &entry{count: sizeOf(&c.folded)}
	var scopes []*wideScope
	for _, on := range c.effects {
		e.blocks = append(e.blocks, on.pairs)
		if !slices.Contains(scopes, on.wide) {
			scopes = append(scopes, on.wide)
		}
	}
	folded := &result.FoldedChanges{Catalog: sorted}
	folded.Has = func(position int) bool { return c.folded.Bit(numbers[position]) == 1 }
	folded.Expand = func(position int) result.Change {
		change := scopes[0].change(&sorted[position]).Change
		for _, other := range scopes[1:] {
			widenSizes(&change, &other.change(&sorted[position]).Change)
		}
		change.Inputs = c.inputs
		change.Audience = e.change.Audience
		return change
	}
	e.change = folded.Expand(slices.IndexFunc(numbers, func(number int) bool { return c.folded.Bit(number) == 1 }))
	e.change.Folded = folded
	return e
}
