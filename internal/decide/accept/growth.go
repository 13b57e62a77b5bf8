package accept

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/results/bytecause"
)

// Growth covers an amount of growth, for every size limit on its measure. Each list that is set narrows it.
type Growth struct {
	Measure result.Measure `yaml:"measure"`
	Bytes   int64          `yaml:"bytes"` // the most that the causes may add to one proxy, or to the total
	// BaseBytes is the total without that growth. In a mesh that has become larger, the reviewed edits may add the same percentage.
	BaseBytes int64 `yaml:"baseBytes,omitempty"`
	// Causes name the edited resources or settings; see inputName.
	Causes     []string `yaml:"causes,omitempty,flow"`
	Namespaces []string `yaml:"namespaces,omitempty,flow"` // of the proxies; see causesIn
	Line       int      `yaml:"-"`
}

// tolerancePercent allows for the names and addresses of pods, whose lengths vary between runs with a cluster.
const tolerancePercent = 1

var measures = []result.Measure{result.MeasureProxy, result.MeasureNewProxy, result.MeasureTotal, result.MeasureMemory}

func (g Growth) key() string {
	return fmt.Sprint(g.Measure, g.Bytes, g.BaseBytes, slices.Sorted(slices.Values(g.Causes)), slices.Sorted(slices.Values(g.Namespaces)))
}

func parseGrowth(node *yaml.Node) (Growth, error) {
	fields, err := fieldsOf(node, "measure", "bytes", "baseBytes", "causes", "namespaces")
	if err != nil {
		return Growth{}, err
	}
	g := Growth{
		Measure: result.Measure(textOf(fields["measure"])), Causes: textsOf(fields["causes"]), Namespaces: textsOf(fields["namespaces"]),
		Line: node.Line,
	}
	g.Bytes, err = parseBytes("bytes", cmp.Or(fields["bytes"], node))
	if err == nil && fields["baseBytes"] != nil {
		g.BaseBytes, err = parseBytes("baseBytes", fields["baseBytes"])
	}
	switch {
	case !slices.Contains(measures, g.Measure):
		return g, errorAt(cmp.Or(fields["measure"], node).Line, "measure must be proxy, newProxy, total or memory")
	case err != nil:
		return g, err
	case slices.Contains(g.Causes, ""):
		return g, errorAt(fields["causes"].Line, "causes must be a list of resources, such as [StatefulSet/data/kafka]")
	case slices.Contains(g.Namespaces, ""):
		return g, errorAt(fields["namespaces"].Line, "namespaces must be a list of names")
	}
	return g, nil
}

func inputNames(d *result.Diff) map[string]string {
	names := map[string]string{}
	for i := range d.Inputs {
		names[d.Inputs[i].ID] = inputName(&d.Inputs[i])
	}
	return names
}

func namespaceOf(o *result.Overrun) string {
	namespace, _, _ := strings.Cut(o.Workload, "/")
	return namespace
}

// growthEntries returns one entry for each measure with overruns that are not accepted, and adds their causes to a set.
func growthEntries(d *result.Diff, causes *causeSet) (entries []Growth) {
	names := inputNames(d)
	for _, measure := range measures {
		g := Growth{Measure: measure}
		resources, namespaces := sets.New[string](), sets.New[string]()
		for i := range d.Overruns {
			o := &d.Overruns[i]
			if o.Measure != measure || o.Accepted != nil {
				continue
			}
			g.Bytes = max(g.Bytes, o.Bytes.Delta()-o.AcceptedBytes) // entries add up
			if measure == result.MeasureTotal {
				g.BaseBytes = o.Bytes.Head - g.Bytes
			}
			namespaces.Insert(namespaceOf(o))
			ids := bytecause.LargestFirst(o.BytesByInput, 1)
			causes.add(ids)
			for _, id := range ids {
				resources.Insert(names[id])
			}
		}
		if g.Bytes > 0 {
			g.Causes = sets.List(resources)
			g.Namespaces = sets.List(namespaces.Delete(""))
			entries = append(entries, g)
		}
	}
	return entries
}

// growthEntry is an entry while it is applied.
type growthEntry struct {
	Growth
	acceptance result.Acceptance
	needsEdit  bool
	// reviewed has the edits of all files with the entry's measure, because a later entry continues the earlier ones of its causes.
	reviewed review
}

// causesIn returns the IDs of the causes of an overrun that the entry covers. ok is false if the entry is about other growth.
// While the edits are the reviewed ones, another namespace can only come from the target branch, so the entry covers it too.
func (e *growthEntry) causesIn(o *result.Overrun, names map[string]string) (causes []string, ok bool) {
	all := bytecause.LargestFirst(o.BytesByInput, 1)
	causes = slices.DeleteFunc(slices.Clone(all), func(id string) bool { return len(e.Causes) > 0 && !slices.Contains(e.Causes, names[id]) })
	switch {
	case len(causes) == 0 && len(all) > 0, e.needsEdit && !e.reviewed.includes(causes):
		return nil, false
	case len(e.Namespaces) > 0 && !slices.Contains(e.Namespaces, namespaceOf(o)):
		return causes, e.isUnedited(causes)
	}
	return causes, true
}

func (e *growthEntry) isUnedited(causes []string) bool {
	return len(causes) > 0 && !slices.ContainsFunc(causes, func(id string) bool { return !e.reviewed.inputs[id] })
}

// allowance returns the bytes that the entry accepts.
func (e *growthEntry) allowance(o *result.Overrun, causes []string) int64 {
	if e.BaseBytes == 0 || !e.isUnedited(causes) {
		return e.Bytes
	}
	scale := float64(o.Bytes.Head-partOf(o, causes)) / float64(e.BaseBytes)
	return int64(float64(e.Bytes) * max(1, scale))
}

// partOf returns the growth without what other causes add.
func partOf(o *result.Overrun, causes []string) int64 {
	bytes := o.Bytes.Delta()
	for id, added := range o.BytesByInput {
		if added > 0 && !slices.Contains(causes, id) {
			bytes -= added
		}
	}
	return max(bytes, 0)
}

func entriesByMeasure(d *result.Diff, files []*File) map[result.Measure][]*growthEntry {
	entries := map[result.Measure][]*growthEntry{}
	edits := map[result.Measure][]Edit{}
	for _, f := range files {
		for _, g := range f.Growth {
			acceptance := result.Acceptance{Reason: f.Reason, Source: result.Source{File: f.Name, Line: g.Line}}
			entries[g.Measure] = append(entries[g.Measure], &growthEntry{Growth: g, acceptance: acceptance, needsEdit: f.needsEdit})
			edits[g.Measure] = append(edits[g.Measure], f.Edits...)
		}
	}
	for measure, list := range entries {
		reviewed := reviewOfEdits(d, edits[measure])
		for _, e := range list {
			e.reviewed = reviewed
		}
	}
	return entries
}

// applyGrowth marks the overruns that the files cover, at least in part. The entries for an overrun add up.
func applyGrowth(d *result.Diff, files []*File) {
	names := inputNames(d)
	entries := entriesByMeasure(d, files)
	for i := range d.Overruns {
		o := &d.Overruns[i]
		o.Accepted = nil
		o.Shares = nil
		var covered []string
		var allowed int64
		for _, e := range entries[o.Measure] {
			causes, ok := e.causesIn(o, names)
			if !ok {
				continue
			}
			bytes := e.allowance(o, causes)
			allowed += bytes
			covered = append(covered, causes...)
			o.Shares = append(o.Shares, result.AcceptedShare{Acceptance: e.acceptance, Bytes: min(bytes, partOf(o, causes))})
			o.Accepted = cmp.Or(o.Accepted, &e.acceptance)
		}
		o.AcceptedBytes = partOf(o, covered)
		o.ExcessBytes = 0
		if o.AcceptedBytes > allowed+allowed*tolerancePercent/100 {
			o.ExcessBytes = o.AcceptedBytes - allowed
			o.AcceptedBytes = allowed
		}
	}
}

// ExceededGrowth returns a warning for each entry that is too small. Call it after gate.SettleOverruns.
func ExceededGrowth(d *result.Diff) (warnings []result.Warning) {
	for i := range d.Overruns {
		o := &d.Overruns[i]
		if o.Accepted != nil || o.ExcessBytes == 0 || len(o.Shares) == 0 {
			continue
		}
		source := o.Shares[0].Source
		if !slices.ContainsFunc(warnings, func(earlier result.Warning) bool { return earlier.Source == source }) {
			warnings = append(warnings, result.Warning{Source: source, Text: describeExcess(o)})
		}
	}
	return warnings
}

// describeExcess blames no edit for the size of a new proxy, which depends on the whole mesh.
func describeExcess(o *result.Overrun) string {
	accepted := o.AcceptedBytes
	format := "This file accepts %s of growth, but its edits now add %s."
	switch {
	case o.Measure == result.MeasureNewProxy:
		return fmt.Sprintf("This file accepts a new proxy with %s of configuration, but that proxy now receives %s.",
			textui.Bytes(o.Bytes.Base+accepted), textui.Bytes(o.Bytes.Head))
	case len(o.Shares) > 1:
		format = "This file and others accept %s of growth, but their edits now add %s."
	}
	return fmt.Sprintf(format, textui.Bytes(accepted), textui.Bytes(accepted+o.ExcessBytes))
}
