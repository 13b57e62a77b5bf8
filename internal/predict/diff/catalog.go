package diff

import (
	"cmp"
	"fmt"
	"iter"
	"math/big"
	"math/bits"
	"slices"
	"sort"
	"strconv"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
)

// catalog numbers the resources and parts that Sidecars can add or remove, its items. A Sidecar's effect is then a set of numbers.
type catalog struct {
	items  []result.Change // without inputs
	byKey  map[changeKey]int
	byName map[itemName][]int
	// routes has the items that are complete route configurations with shared parts, by number. Those items omit the parts.
	routes map[int]*result.Resource
	// sharedLists has a route configuration without overrides for each list that namespaces share.
	sharedLists map[xdslist.PartsKey]*result.Resource

	scopes    map[*result.Scope]*wideScope
	lists     map[listSide]itemSets
	resources map[resourceSide]*wideResource
	parts     map[partIdentity]item
	causes    map[string]*cause

	lost, gained sharedSegments
}

// complete returns an item with all its parts.
func (c *catalog) complete(number int) result.Change {
	change := c.items[number]
	if r := c.routes[number]; r != nil {
		setOneSidedParts(&change, xdslist.PartValues(r))
	}
	return change
}

// list returns some items. It includes each shared virtual host only in the first route configuration that has it.
func (c *catalog) list(numbers []int) []result.Change {
	changes := make([]result.Change, len(numbers))
	listed := map[result.ChangeKind]map[*result.Part]bool{result.Lost: {}, result.Gained: {}}
	for i, number := range numbers {
		changes[i] = c.items[number]
		if c.routes[number] == nil {
			continue
		}
		var parts []result.Part
		for _, part := range c.routes[number].AllParts() {
			if seen := listed[changes[i].Kind]; !seen[part] {
				seen[part] = true
				parts = append(parts, *part)
			}
		}
		setOneSidedParts(&changes[i], parts)
	}
	return changes
}

func setOneSidedParts(c *result.Change, parts []result.Part) {
	c.Before, c.After = oriented(c.Kind, parts, nil)
}

// itemName is equal for the changes that a text report describes in the same words.
type itemName struct {
	kind                    result.ChangeKind
	xdsType, resource, part string
}

func nameOfChange(c *result.Change) itemName {
	return itemName{c.Kind, c.Type, c.Resource, text(c.Part)}
}

type listSide struct {
	list xdslist.Key[*result.Resource]
	kind result.ChangeKind
}

type resourceSide struct {
	*result.Resource
	kind result.ChangeKind
}

type partIdentity struct {
	itemName
	service string
	digest  result.Digest
	by      result.Ref
}

// item is an entry of the catalog. Its cause is nil if it names no changed input itself.
type item struct {
	number int
	cause  *cause
}

// itemSets are bit sets of item numbers.
type itemSets map[*cause]*big.Int

func (s itemSets) of(c *cause) *big.Int {
	if s[c] == nil {
		s[c] = new(big.Int)
	}
	return s[c]
}

func (s itemSets) set(it item, bit uint) {
	numbers := s.of(it.cause)
	numbers.SetBit(numbers, it.number, bit)
}

// addAll adds other sets. Items without a cause get the fallback.
func (s itemSets) addAll(other itemSets, fallback *cause) {
	for c, more := range other {
		numbers := s.of(cmp.Or(c, fallback))
		numbers.Or(numbers, more)
	}
}

func (s itemSets) remove(it item, fallback *cause) {
	s.set(item{it.number, cmp.Or(it.cause, fallback)}, 0)
}

func numbersIn(set *big.Int) iter.Seq[int] {
	return func(yield func(int) bool) {
		for i, word := range set.Bits() {
			for ; word != 0; word &= word - 1 {
				if !yield(i*bits.UintSize + bits.TrailingZeros(uint(word))) {
					return
				}
			}
		}
	}
}

func sizeOf(set *big.Int) (n int) {
	for _, word := range set.Bits() {
		n += bits.OnesCount(uint(word))
	}
	return n
}

// wideScope is the larger scope of a pair. Many Sidecars narrow the same one.
type wideScope struct {
	*result.Scope
	kind  result.ChangeKind // Lost in the base, Gained in the head
	view  *pairView         // with an empty scope on the other side
	items itemSets          // its complete resources
}

// wideResource is a resource of a wideScope.
type wideResource struct {
	item
	parts     []item       // nil if they are not in the catalog yet, or cannot be found by key
	overrides map[int]item // replace some of the parts, by position
	partSets  itemSets
}

func (r *wideResource) partAt(position int) item {
	if it, isOverridden := r.overrides[position]; isOverridden {
		return it
	}
	return r.parts[position]
}

// oriented returns the values of the wide and the narrow side as those of the base and the head, and the reverse.
func oriented[T any](kind result.ChangeKind, wide, narrow T) (base, head T) {
	if kind == result.Lost {
		return wide, narrow
	}
	return narrow, wide
}

// oneSided returns the change for a resource that the narrow scope lacks, or for one of its parts.
func (w *wideScope) oneSided(xdsType string, r *result.Resource, p *result.Part) *found {
	if p == nil {
		base, head := oriented(w.kind, r, nil)
		return whole(xdsType, base, head)
	}
	before, after := oriented(w.kind, p, nil)
	return part(xdsType, r, r, before, after)
}

// change returns an item of the catalog with the sizes that it has in this scope.
func (w *wideScope) change(it *result.Change) *found {
	r := xdslist.Find(*w.Resources.Of(it.Type), it.Resource)
	if it.Part == nil {
		return w.oneSided(it.Type, r, nil)
	}
	i, _ := findPart(r, *it.Part)
	return w.oneSided(it.Type, r, r.PartAt(i))
}

func findPart(r *result.Resource, key string) (position int, found bool) {
	return sort.Find(r.PartCount(), func(i int) int { return strings.Compare(key, xdslist.PartKey(r.PartAt(i))) })
}

// wideScopeOf adds the resources of the larger scope to the catalog. It returns nil if their names are not unique.
func (c *comparer) wideScopeOf(x *pairView) *wideScope {
	w := &wideScope{Scope: x.base.scope, kind: result.Lost, items: itemSets{}}
	if len(x.head.scope.Resources.CDS) > len(w.Resources.CDS) {
		w.Scope = x.head.scope
		w.kind = result.Gained
	}
	if known, ok := c.catalog.scopes[w.Scope]; ok {
		return known
	}
	c.catalog.scopes[w.Scope] = nil
	w.view = &pairView{configCluster: x.configCluster}
	w.view.base.scope, w.view.head.scope = oriented(w.kind, w.Scope, &result.Scope{})
	for _, xdsType := range result.CommonTypes {
		items := c.itemsOfList(w, xdsType)
		if items == nil {
			return nil
		}
		w.items.addAll(items, nil)
	}
	c.catalog.scopes[w.Scope] = w
	return w
}

// itemsOfList returns nil if the names of the resources are not unique. Scopes without a Sidecar share most lists.
func (c *comparer) itemsOfList(w *wideScope, xdsType string) itemSets {
	list := *w.Resources.Of(xdsType)
	key := listSide{xdslist.KeyOf(list), w.kind}
	if known := c.catalog.lists[key]; known != nil {
		return known
	}
	items := itemSets{}
	summarize := func(resources []*result.Resource) itemSegment {
		return newItemSegment(resources, xdslist.NameOf, func(r *result.Resource) item { return c.wideResourceOf(w, xdsType, r).item })
	}
	segments, isSorted := sortedSegments(c.catalog.segmentsOf(w).resources.Of(list, summarize))
	if !isSorted {
		return nil
	}
	items.addItems(segments)
	c.catalog.lists[key] = items
	return items
}

func (c *comparer) wideResourceOf(w *wideScope, xdsType string, r *result.Resource) *wideResource {
	known := c.catalog.resources[resourceSide{r, w.kind}]
	if known == nil {
		known = &wideResource{item: c.itemOfResource(w, xdsType, r)}
		base, head := oriented(w.kind, r, nil)
		known.cause = cmp.Or(known.cause, c.causeOf(w.kind, c.reasonEvidence(w.view, &found{base: base, head: head})))
		c.catalog.resources[resourceSide{r, w.kind}] = known
	}
	return known
}

// itemOfResource adds a complete resource to the catalog. Overrides make it a new item, but have no cause of their own.
func (c *comparer) itemOfResource(w *wideScope, xdsType string, r *result.Resource) item {
	shared := c.catalog.sharedListOf(r)
	if shared == r && xdslist.IsLong(r) && r.SharedParts[0].Digest != 0 {
		return c.itemOfSharedList(w, xdsType, r)
	}
	if shared == r {
		return c.itemOf(w, w.oneSided(xdsType, r, nil))
	}
	list := c.wideResourceOf(w, xdsType, shared)
	own := &result.Resource{Name: r.Name, Bytes: r.Bytes}
	for _, override := range r.Overrides {
		own.Parts = append(own.Parts, *override.Part)
	}
	change := w.oneSided(xdsType, own, nil).Change
	identity := change
	identity.Fields = []string{strconv.Itoa(list.number)}
	return item{c.catalog.add(keyOf(&identity), change, r), list.cause}
}

// sharedListOf returns a route configuration without its overrides and reasons. It returns any other resource itself.
func (c *catalog) sharedListOf(r *result.Resource) *result.Resource {
	if len(r.Overrides) == 0 && !xdslist.IsLong(r) {
		return r
	}
	key := xdslist.KeyOfParts(r)
	if c.sharedLists[key] == nil {
		c.sharedLists[key] = &result.Resource{Name: r.Name, SharedParts: r.SharedParts}
	}
	return c.sharedLists[key]
}

// addParts adds the virtual hosts or filter chains of a resource to the catalog, if their keys are unique.
func (c *comparer) addParts(w *wideScope, xdsType string, r *result.Resource, out *wideResource) {
	if out.partSets != nil {
		return
	}
	out.partSets = itemSets{}
	if shared := c.catalog.sharedListOf(r); shared != r {
		c.addOverrides(w, xdsType, r, shared, out)
		return
	}
	summarize := func(parts []*result.Part) itemSegment {
		return newItemSegment(parts, xdslist.PartKey, func(p *result.Part) item { return c.itemOfPart(w, xdsType, r, p) })
	}
	summaries := c.catalog.segmentsOf(w).parts.Of(r, summarize)
	if !xdslist.IsLong(r) { // only a shared list has no service, on which the items would depend
		summaries = slices.All([]itemSegment{summarize(xdslist.Parts(r))})
	}
	if segments, isSorted := sortedSegments(summaries); isSorted {
		out.parts = slices.Concat(segments...)
		out.partSets.addItems(segments)
	}
}

// addOverrides is addParts for a route configuration that takes all other items from its shared list.
func (c *comparer) addOverrides(w *wideScope, xdsType string, r, shared *result.Resource, out *wideResource) {
	list := c.wideResourceOf(w, xdsType, shared)
	c.addParts(w, xdsType, shared, list)
	out.parts = list.parts
	out.partSets.addAll(list.partSets, nil)
	out.overrides = make(map[int]item, len(r.Overrides))
	for _, override := range r.Overrides {
		it := c.itemOfPart(w, xdsType, r, override.Part)
		out.overrides[override.Position] = it
		out.partSets.set(list.parts[override.Position], 0)
		out.partSets.set(it, 1)
	}
}

func (c *comparer) itemOfPart(w *wideScope, xdsType string, r *result.Resource, p *result.Part) item {
	identity := partIdentity{itemName{w.kind, xdsType, r.Name, xdslist.PartKey(p)}, cmp.Or(p.Service, r.Service), p.Digest, p.By}
	it, known := c.catalog.parts[identity]
	if !known || p.Digest == 0 {
		it = c.itemOf(w, w.oneSided(xdsType, r, p))
		c.catalog.parts[identity] = it
	}
	return it
}

// add returns the number of a change to a resource or to one of its parts.
func (c *catalog) add(key changeKey, change result.Change, r *result.Resource) int {
	if number, known := c.byKey[key]; known {
		return number
	}
	number, name := len(c.items), nameOfChange(&change)
	if change.Part == nil && r.SharedParts != nil {
		c.routes[number] = r
		setOneSidedParts(&change, nil)
	}
	c.items = append(c.items, change)
	c.byKey[key] = number
	c.byName[name] = append(c.byName[name], number)
	return number
}

// itemOf adds a change to the catalog.
func (c *comparer) itemOf(w *wideScope, f *found) item {
	return item{c.catalog.add(keyOf(&f.Change), f.Change, cmp.Or(f.base, f.head)), c.contentCause(w, f)}
}

// contentCause tries the evidence that precedes reasonEvidence in causes. It returns nil if that names no changed input.
func (c *comparer) contentCause(w *wideScope, f *found) *cause {
	for _, evidence := range c.contentEvidence {
		if named := c.causeOf(w.kind, evidence(w.view, f)); named != nil {
			return named
		}
	}
	return nil
}

// causeOf returns nil if none of the objects changed.
func (c *comparer) causeOf(kind result.ChangeKind, objects []object) *cause {
	inputs := c.changed(objects)
	if len(inputs) == 0 {
		return nil
	}
	key := fmt.Sprint(kind, inputs)
	if c.catalog.causes[key] == nil {
		made := &cause{onlySidecars: true, bySet: map[*big.Int]*effectOnPairs{}}
		for _, i := range inputs {
			made.inputs = append(made.inputs, c.out.Inputs[i].ID)
			made.onlySidecars = made.onlySidecars && isSidecar(c.out.Inputs[i])
		}
		c.catalog.causes[key] = made
	}
	return c.catalog.causes[key]
}

func isSidecar(in result.Input) bool { return in.Ref().Kind == "Sidecar" }
