package diff

import (
	"encoding/binary"
	"maps"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
)

// Options name the sides.
type Options struct {
	BaseLabel, HeadLabel string
	// Fold records everything that a changed Sidecar removes or adds as one change. See result.FoldedChanges.
	Fold bool
	// OmitPushes omits the push cost. With 360 nodes, that saves 8% of the CPU time of suggest --ambient.
	OmitPushes bool
	// The snapshots show how a Pod changes, which decides its push. Without them, some pushes are unknown.
	BaseSnapshot, HeadSnapshot *snapshot.Snapshot
	// Unselected predicts all proxies, for a push that depends on those that the audits omit. If it is nil or fails, some pushes are unknown.
	Unselected func() (base, head *result.Audit, err error)
}

// Compare tells what is different in head. Both audits need their resources
// with details.
func Compare(base, head *result.Audit, o Options) *result.Diff {
	c := compareProxies(base, head, o)
	if !o.OmitPushes {
		c.pushSelected(o)
		c.later()
	}
	c.markUnapplied()
	c.noteAssumedSidecars()
	c.classifySkipped()
	c.reportDownloads()
	return c.out
}

// compareProxies finds the changed inputs, and the changes of each proxy.
func compareProxies(base, head *result.Audit, o Options) *comparer {
	c := &comparer{
		base: newSide(base), head: newSide(head),
		scopes: map[scopePair][]*found{}, index: map[changeKey]int{}, complete: map[scopePair][]int{},
		references: map[*result.Scope]*references{}, facts: map[*result.Scope]*scopeFacts{}, gained: map[scopePair]*gains{},
		found: map[hazard]string{}, ambient: map[ambientKey]*ambientChanges{}, possible: map[possibleKey][]int{},
		listFacts: map[[2]listID]*scopeFacts{}, lists: map[[2]listID]*listChanges{},
		resources: map[scopePair]map[typeName]bool{}, narrowed: map[scopePair]*narrowing{},
		out: &result.Diff{
			APIVersion: result.APIVersion, Kind: result.KindDiffReport,
			Base: result.DiffSide{Label: o.BaseLabel, Mesh: base.Mesh}, Head: result.DiffSide{Label: o.HeadLabel, Mesh: head.Mesh},
			Inputs: []result.Input{}, Groups: []result.DiffGroup{}, Audiences: []result.Audience{}, Changes: []result.Change{},
		},
	}
	c.hasRealGateway = slices.ContainsFunc(base.Proxies, isRealGateway) && slices.ContainsFunc(head.Proxies, isRealGateway)
	c.isPartial = omitsProxies(base) || omitsProxies(head)
	c.base.snapshot = o.BaseSnapshot
	c.head.snapshot = o.HeadSnapshot
	c.out.Gaps = mergeGaps(base.Gaps, head.Gaps)
	c.out.Diagnostics = mergeDiagnostics(base.Diagnostics, head.Diagnostics)
	c.readInputs()
	c.markUnknown()
	c.chooseEvidence()
	if o.Fold {
		c.catalog = &catalog{
			byKey: map[changeKey]int{}, byName: map[itemName][]int{}, scopes: map[*result.Scope]*wideScope{},
			resources: map[resourceSide]*wideResource{}, parts: map[partIdentity]item{}, causes: map[string]*cause{},
			lists: map[listSide]itemSets{}, routes: map[int]*result.Resource{}, sharedLists: map[xdslist.PartsKey]*result.Resource{},
		}
	}
	var gone, come []*result.Proxy
	c.pairs, gone, come = match(base, head)
	c.out.Gone, c.out.New = c.oneSided(gone, c.base, c.head), c.oneSided(come, c.head, c.base)
	for i := range c.pairs {
		c.compare(&c.pairs[i])
	}
	c.fold()
	c.finish()
	return c
}

func isRealGateway(p result.Proxy) bool { return p.Kind == result.Router && !p.AssumedGateway }

// side is one audit with what is looked up in it.
type side struct {
	*result.Audit
	snapshot     *snapshot.Snapshot // can be nil
	scopes       map[string]*result.Scope
	groups       map[string]*result.Group
	services     map[string][]*result.Service // by host
	byRef        map[object]*result.Service
	skipped      map[string]bool           // see skippedDocuments
	names        fileNames                 // made when first asked for
	generated    map[object]*result.Object // see generatedFrom
	isOfInterest []bool                    // parallel to Objects; see factsOf
}

func newSide(a *result.Audit) *side {
	s := &side{
		Audit: a, scopes: map[string]*result.Scope{}, groups: map[string]*result.Group{},
		services: map[string][]*result.Service{}, byRef: map[object]*result.Service{}, skipped: skippedDocuments(a),
	}
	for i := range a.Scopes {
		s.scopes[a.Scopes[i].ID] = &a.Scopes[i]
	}
	for i := range a.Groups {
		s.groups[a.Groups[i].ID] = &a.Groups[i]
	}
	for i := range a.Services {
		s.services[a.Services[i].Host] = append(s.services[a.Services[i].Host], &a.Services[i])
		s.byRef[objectOf(a.Services[i].Ref)] = &a.Services[i]
	}
	return s
}

// comparer holds one comparison.
type comparer struct {
	base, head   *side
	out          *result.Diff
	inputs       inputs
	pairs        []pair
	scopes       map[scopePair][]*found
	resources    map[scopePair]map[typeName]bool // see resourcesOf
	complete     map[scopePair][]int             // the pairs that get all changes of their scopes
	index        map[changeKey]int               // of entries
	ambient      map[ambientKey]*ambientChanges
	entries      []*entry
	references   map[*result.Scope]*references
	interest     interest
	facts        map[*result.Scope]*scopeFacts
	listFacts    map[[2]listID]*scopeFacts  // by clusters and endpoints
	lists        map[[2]listID]*listChanges // by base and head
	parts        xdslist.Comparer
	similar      xdslist.Pairs[result.Resource]
	similarFacts xdslist.References[*factsReference]
	gained       map[scopePair]*gains
	refused      map[object][]refusal // see refusals; nil: not asked for
	found        map[hazard]string    // what callers would see in between
	hosts        map[object][]string  // of Services and ServiceEntries, once asked for
	touched      map[string][]string  // services by the inputs that change them, once asked for
	causing      map[string]bool      // inputs that change anything, once asked for

	pushRules   map[string]pushRules // by group of the base; see rulesOf
	istiodRules []pushRules          // by control plane of the head; see everyIstiod

	unknownPushes map[string][]string // inputs by reason; see markUnknownPush

	catalog  *catalog // nil without Options.Fold
	narrowed map[scopePair]*narrowing

	evidence, contentEvidence []evidence // see chooseEvidence

	servicesByHost                         evidenceCache[string]
	endpointsByService, deployersByService evidenceCache[object]
	lastCauses                             causeList // see idsOf

	resizedLists map[[2]sizedList][]resizedResource // see resizedResources

	filterPolicies map[string][]int      // see indexFilterPolicies
	possible       map[possibleKey][]int // see possibleCauses

	hasRealGateway bool // on both sides
	isPartial      bool // an audit omits proxies
}

// entry is a change with the pairs of groups that it is for.
type entry struct {
	change result.Change
	pairs  []int
	blocks [][]int // further pairs, in lists that entries share
	first  int     // the pair whose sizes the parts of the change have
	count  int     // of the changes that it stands for
}

// appendPairs fills an empty buffer with all pairs of the entry, sorted.
func (e *entry) appendPairs(pairs []int) []int {
	for _, block := range e.blocks {
		pairs = append(pairs, block...)
	}
	slices.Sort(pairs)
	inBlocks := len(pairs)
	for _, p := range e.pairs {
		if _, found := slices.BinarySearch(pairs[:inBlocks], p); !found {
			pairs = append(pairs, p)
		}
	}
	slices.Sort(pairs)
	return slices.Compact(pairs)
}

// samePairs reports whether two entries list the same pairs in the same way.
func (e *entry) samePairs(other *entry) bool {
	return slices.Equal(e.pairs, other.pairs) && slices.EqualFunc(e.blocks, other.blocks, func(a, b []int) bool { return &a[0] == &b[0] })
}

type scopePair struct{ base, head *result.Scope }

// compare tells what changes for the proxies of one pair of groups.
func (c *comparer) compare(p *pair) {
	x := &pairView{
		base: groupView{c.base.scopes[p.base.Scope], p.base},
		head: groupView{c.head.scopes[p.head.Scope], p.head},

		configCluster: c.head.configCluster(p.head.Cluster),
	}
	key := scopePair{x.base.scope, x.head.scope}
	if _, known := c.scopes[key]; !known {
		c.compareScopes(key, x.configCluster)
	}
	shared := c.scopes[key]
	own := c.own(x, shared, c.resources[key])
	c.explain(x, own.extra)
	if n := c.narrowed[key]; n != nil {
		c.addItems(p, n, own.compared)
	}
	if len(shared) > 0 && len(own.kept) == len(shared) {
		if c.complete[key] = append(c.complete[key], p.index); len(c.complete[key]) > 1 {
			own.kept, p.changed = nil, true // finish adds these pairs all at once
		}
	}
	for _, list := range [][]*found{own.extra, own.kept, c.ambientChangesOf(p).found} {
		for _, f := range list {
			c.add(p, f)
			p.changed = true
		}
	}
	if p.base.Bytes.Total-p.base.Bytes.WDS != p.head.Bytes.Total-p.head.Bytes.WDS { // see withoutRenamedWorkloads
		p.changed = true
	}
}

// compareScopes finds the changes that all groups of a pair of scopes share.
func (c *comparer) compareScopes(key scopePair, configCluster string) {
	x := &pairView{base: groupView{scope: key.base}, head: groupView{scope: key.head}, configCluster: configCluster}
	if n := c.narrow(x); n != nil {
		c.setCauses(x, n.others)
		c.hazards(append(c.orderedItems(n), n.others...))
		c.narrowed[key] = n
		c.scopes[key] = n.others
		c.resources[key] = resourcesOf(n.others)
		for _, name := range n.divided {
			c.resources[key][name] = true
		}
		return
	}
	var shared []*found
	for _, t := range result.Types {
		if !isAmbientType(t) {
			shared = append(shared, c.sharedList(x, t)...)
		}
	}
	shared = c.moves(x, shared)
	c.explain(x, shared)
	c.scopes[key] = shared
	c.resources[key] = resourcesOf(shared)
}

// add notes a change for a pair.
func (c *comparer) add(p *pair, f *found) {
	e := c.entryOf(f, p.index)
	e.pairs = append(e.pairs, p.index)
}

// entryOf merges the change of a pair into the entry for all equal changes.
func (c *comparer) entryOf(f *found, pair int) *entry {
	if like := f.like; f.entry == nil && like != nil && f.Kind != result.Moved && like.Kind == f.Kind && slices.Equal(like.Inputs, f.Inputs) {
		f.entry = like.entry
	}
	if f.entry == nil {
		key := keyOf(&f.Change)
		if _, ok := c.index[key]; !ok {
			c.index[key] = len(c.entries)
			c.entries = append(c.entries, &entry{change: f.Change, first: pair, count: 1})
		}
		f.entry = c.entries[c.index[key]]
	}
	e := f.entry
	widenSizes(&e.change, &f.Change)
	if pair < e.first {
		e.first = pair
		e.change.Before, e.change.After = f.Before, f.After
	}
	return e
}

func widenSizes(c, other *result.Change) {
	c.LeastBytes = min(c.LeastBytes, other.LeastBytes)
	c.MostBytes = max(c.MostBytes, other.MostBytes)
}

// finish turns pairs and entries into the report, sorted.
func (c *comparer) finish() {
	out := c.out
	for _, key := range slices.SortedFunc(maps.Keys(c.complete), func(x, y scopePair) int { return c.complete[x][0] - c.complete[y][0] }) {
		for _, f := range c.scopes[key] {
			f.entry.blocks = append(f.entry.blocks, c.complete[key])
		}
	}
	var pairs []int
	ids := map[int]string{}
	for i := range c.pairs {
		p := &c.pairs[i]
		c.count(p)
		if !p.changed {
			continue
		}
		ids[p.index] = id("d", len(out.Groups))
		slices.Sort(p.names)
		out.Groups = append(out.Groups, result.DiffGroup{
			ID: ids[p.index], Kind: p.head.Kind, Namespace: p.head.Namespace, Workload: p.head.Workload, Proxies: p.names,
			BaseScope: c.base.scopes[p.base.Scope].Text, HeadScope: c.head.scopes[p.head.Scope].Text,
			BaseBytes: p.base.Bytes, HeadBytes: p.head.Bytes, Was: p.was, Cluster: p.head.Cluster, Idle: p.running() == 0,
			AssumedFor: p.assumedFor, BaseAssumed: p.baseAssumed, HeadAssumed: p.headAssumed,
		})
	}
	out.Summary.Memory, out.MemoryGrowth = compareMemory(c.base.Audit, c.head.Audit)
	out.Summary.Istiod = result.Growth{Base: c.base.Mesh.Totals.Bytes, Head: c.head.Mesh.Totals.Bytes}
	out.Summary.AssumedGateways = result.Growth{Base: c.base.assumedGatewayBytes(), Head: c.head.assumedGatewayBytes()}
	slices.SortFunc(c.entries, func(x, y *entry) int { return xdslist.CompareChanges(&x.change, &y.change) })
	audiences, counted := map[string]int{}, map[[2]string]bool{}
	out.Changes = slices.Grow(out.Changes, len(c.entries))
	touched := make([]map[int]bool, len(out.Inputs))
	for n, e := range c.entries {
		if n > 0 && e.samePairs(c.entries[n-1]) {
			e.change.Audience = c.entries[n-1].change.Audience
		} else {
			pairs = e.appendPairs(pairs[:0])
			e.change.Audience = c.audience(audiences, ids, pairs)
		}
		for _, input := range e.change.Inputs {
			i := c.inputs.index[input]
			out.Inputs[i].Changes += e.count
			if touched[i] == nil {
				touched[i] = map[int]bool{}
			}
			if key := [2]string{input, e.change.Audience}; !counted[key] {
				counted[key] = true
				for _, p := range pairs {
					touched[i][p] = true
				}
			}
		}
		out.Changes = append(out.Changes, e.change)
	}
	for i, pairs := range touched {
		for p := range pairs {
			out.Inputs[i].Proxies += c.pairs[p].running()
		}
	}
	c.markAssumedServices()
	c.markDefiningInputs()
	c.countChanges()
	c.countOneSided()
	c.order()
	out.LargeGrowth = c.largeChange(1)
	out.LargeSaving = c.largeChange(-1)
}

func (c *comparer) audience(known map[string]int, ids map[int]string, pairs []int) string {
	key := make([]byte, 0, 2*len(pairs))
	for _, p := range pairs {
		key = binary.AppendVarint(key, int64(p))
	}
	i, ok := known[string(key)]
	if !ok {
		a := result.Audience{}
		for _, p := range pairs {
			a.Groups = append(a.Groups, ids[p])
			a.Proxies += c.pairs[p].running()
		}
		i = len(c.out.Audiences)
		known[string(key)] = i
		a.ID = id("a", i)
		c.out.Audiences = append(c.out.Audiences, a)
	}
	return c.out.Audiences[i].ID
}
