package change

import (
	"slices"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
)

// observedChange is a change with the samples on which it has the same causes.
type observedChange struct {
	result.Change
	samples []*proxySample
}

// replaceChanges rebuilds the changes of a report, and everything that it derives from their causes.
// A change is divided if its causes differ between proxies. Changes that differed only in their inferred causes are merged.
func replaceChanges(d *result.Diff, observations []*observation) {
	var changes []*observedChange
	for i, o := range observations {
		if i > 0 && observations[i-1].change == o.change && o.hasSameCauses(observations[i-1]) {
			changes[len(changes)-1].add(o.sample, o.bytes)
		} else {
			changes = append(changes, o.asChange())
		}
	}
	slices.SortStableFunc(changes, func(x, y *observedChange) int { return xdslist.CompareChanges(&x.Change, &y.Change) })
	audiences := newAudienceList(d)
	d.Changes = nil
	for _, c := range mergeEqual(changes) {
		c.Audience = audiences.idOf(c.samples)
		d.Changes = append(d.Changes, c.Change)
	}
	d.Audiences = audiences.list
	countChangesByKind(d)
	countChangesByInput(d)
	d.SummarizeImpact(d.NotJudged == "")
}

func (o *observation) hasSameCauses(other *observation) bool {
	return slices.Equal(o.causes, other.causes) && (len(o.causes) > 0 || slices.Equal(o.suspects, other.suspects))
}

// asChange keeps the remaining suspects if no experiment reproduced the change.
func (o *observation) asChange() *observedChange {
	c := &observedChange{*o.change, []*proxySample{o.sample}}
	c.Inputs = o.suspects
	if len(o.causes) > 0 {
		c.Inputs = o.causes
		c.BytesByInput = o.bytes
		c.Measured = true
	}
	return c
}

// add extends the change to a sample. For each input, it keeps the first size that was measured.
func (c *observedChange) add(sample *proxySample, bytes map[string]int64) {
	c.samples = append(c.samples, sample)
	for id, n := range bytes {
		if _, isKnown := c.BytesByInput[id]; c.Measured && !isKnown {
			c.BytesByInput[id] = n
		}
	}
}

func mergeEqual(sorted []*observedChange) (merged []*observedChange) {
	for _, c := range sorted {
		if len(merged) == 0 || !merged[len(merged)-1].equals(c) {
			merged = append(merged, c)
			continue
		}
		last := merged[len(merged)-1]
		last.LeastBytes = min(last.LeastBytes, c.LeastBytes)
		last.MostBytes = max(last.MostBytes, c.MostBytes)
		for _, sample := range c.samples {
			last.add(sample, c.BytesByInput)
		}
	}
	return merged
}

func (c *observedChange) equals(other *observedChange) bool {
	return c.Measured == other.Measured && slices.Equal(c.Fields, other.Fields) && xdslist.CompareChanges(&c.Change, &other.Change) == 0
}

// audienceList numbers the distinct sets of groups in the order of their first use.
type audienceList struct {
	list     []result.Audience
	groups   []result.DiffGroup
	ids      map[string]string // by the joined IDs of the groups
	previous []*proxySample    // consecutive changes usually have the same samples
	lastID   string
}

func newAudienceList(d *result.Diff) *audienceList {
	return &audienceList{groups: d.Groups, ids: map[string]string{}}
}

func (l *audienceList) idOf(samples []*proxySample) string {
	if slices.Equal(samples, l.previous) {
		return l.lastID
	}
	members := sets.New[string]()
	for _, sample := range samples {
		members.Insert(sample.groups...)
	}
	audience := result.Audience{ID: "a" + strconv.Itoa(len(l.list)+1)}
	for i := range l.groups {
		if g := &l.groups[i]; members.Has(g.ID) {
			audience.Groups = append(audience.Groups, g.ID)
			audience.Proxies += g.RunningProxies()
		}
	}
	key := strings.Join(audience.Groups, ",")
	if l.ids[key] == "" {
		l.ids[key] = audience.ID
		l.list = append(l.list, audience)
	}
	l.previous = samples
	l.lastID = l.ids[key]
	return l.lastID
}

func countChangesByKind(d *result.Diff) {
	counts := map[result.ChangeKind]int{}
	for i := range d.Changes {
		counts[d.Changes[i].Kind]++
	}
	d.Summary.Lost = counts[result.Lost]
	d.Summary.Gained = counts[result.Gained]
	d.Summary.Moved = counts[result.Moved]
	d.Summary.Altered = counts[result.Changed]
	d.Summary.Resized = counts[result.ResizedOnly]
}

// countChangesByInput also counts the proxies of an input that only modifies a resource that another input adds.
func countChangesByInput(d *result.Diff) {
	groups := groupsByID(d)
	for i := range d.Inputs {
		in := &d.Inputs[i]
		in.Changes = 0
		audiences := sets.New[string]()
		for j := range d.Changes {
			c := &d.Changes[j]
			_, isAffected := c.BytesByInput[in.ID]
			isCause := slices.Contains(c.Inputs, in.ID)
			if isCause {
				in.Changes++
			}
			if isCause || isAffected {
				audiences.Insert(c.Audience)
			}
		}
		affected := sets.New[string]()
		for _, audience := range d.Audiences {
			if audiences.Has(audience.ID) {
				affected.Insert(audience.Groups...)
			}
		}
		in.Proxies = 0
		for id := range affected {
			in.Proxies += groups[id].RunningProxies()
		}
		in.NoProxy = in.NoProxy && affected.Len() == 0
	}
}
