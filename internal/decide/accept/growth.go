package accept

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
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
	// Causes name the edited resources or settings; see inputName.
	Causes     []string `yaml:"causes,omitempty,flow"`
	Namespaces []string `yaml:"namespaces,omitempty,flow"` // of the proxies
	Line       int      `yaml:"-"`
}

// tolerancePercent allows for the names and addresses of pods, whose lengths vary between runs with a cluster.
const tolerancePercent = 1

var measures = []result.Measure{result.MeasureProxy, result.MeasureNewProxy, result.MeasureTotal, result.MeasureMemory}

func (g Growth) key() string {
	return fmt.Sprint(g.Measure, g.Bytes, slices.Sorted(slices.Values(g.Causes)), slices.Sorted(slices.Values(g.Namespaces)))
}

func parseGrowth(node *yaml.Node) (Growth, error) {
	fields, err := fieldsOf(node, "measure", "bytes", "causes", "namespaces")
	if err != nil {
		return Growth{}, err
	}
	g := Growth{
		Measure: result.Measure(textOf(fields["measure"])), Causes: textsOf(fields["causes"]), Namespaces: textsOf(fields["namespaces"]),
		Line: node.Line,
	}
	g.Bytes, err = strconv.ParseInt(textOf(fields["bytes"]), 10, 56) // leaves room for the tolerance
	switch {
	case !slices.Contains(measures, g.Measure):
		return g, errorAt(cmp.Or(fields["measure"], node).Line, "measure must be proxy, newProxy, total or memory")
	case err != nil || g.Bytes <= 0:
		return g, errorAt(cmp.Or(fields["bytes"], node).Line, "bytes must be a positive number, without a unit")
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
			g.Bytes = max(g.Bytes, o.Bytes.Delta())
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

// ownPart returns the part of an overrun that the entry is about, and the IDs of its causes. It omits what other edits add.
// It returns 0 if the entry is about other growth.
func (g *Growth) ownPart(o *result.Overrun, names map[string]string) (bytes int64, causes []string) {
	if o.Measure != g.Measure || len(g.Namespaces) > 0 && !slices.Contains(g.Namespaces, namespaceOf(o)) {
		return 0, nil
	}
	bytes = o.Bytes.Delta()
	all := bytecause.LargestFirst(o.BytesByInput, 1)
	for _, id := range all {
		if len(g.Causes) == 0 || slices.Contains(g.Causes, names[id]) {
			causes = append(causes, id)
		} else {
			bytes -= o.BytesByInput[id]
		}
	}
	if len(causes) == 0 && len(all) > 0 {
		return 0, nil
	}
	return bytes, causes
}

// describeExcess blames no edit for the size of a new proxy, which depends on the whole mesh.
func (g *Growth) describeExcess(o *result.Overrun, ownBytes int64) string {
	if g.Measure == result.MeasureNewProxy {
		return fmt.Sprintf("This file accepts a new proxy with %s of configuration, but that proxy now receives %s.",
			textui.Bytes(g.Bytes), textui.Bytes(o.Bytes.Delta()))
	}
	return fmt.Sprintf("This file accepts %s of growth, but its edits now add %s.", textui.Bytes(g.Bytes), textui.Bytes(ownBytes))
}

// applyGrowth marks the overruns that the files cover, at least in part. It returns a warning for each entry that is too small.
func applyGrowth(d *result.Diff, files []*File) (warnings []result.Warning) {
	for i := range d.Overruns {
		d.Overruns[i].Accepted = nil
		d.Overruns[i].AcceptedBytes = 0
	}
	names := inputNames(d)
	tooSmall := map[*result.Overrun]result.Warning{}
	for _, f := range files {
		reviewed := f.reviewOf(d)
		for _, g := range f.Growth {
			source := result.Source{File: f.Name, Line: g.Line}
			for i := range d.Overruns {
				o := &d.Overruns[i]
				switch bytes, causes := g.ownPart(o, names); {
				case bytes <= o.AcceptedBytes || !reviewed.includes(causes):
				case bytes > g.Bytes+g.Bytes*tolerancePercent/100:
					tooSmall[o] = result.Warning{Source: source, Text: g.describeExcess(o, bytes)}
				default:
					o.AcceptedBytes = bytes
					o.Accepted = &result.Acceptance{Reason: f.Reason, Source: source}
				}
			}
		}
	}
	for i := range d.Overruns {
		w, isTooSmall := tooSmall[&d.Overruns[i]]
		isRepeated := slices.ContainsFunc(warnings, func(earlier result.Warning) bool { return earlier.Source == w.Source })
		if isTooSmall && d.Overruns[i].Accepted == nil && !isRepeated {
			warnings = append(warnings, w)
		}
	}
	return warnings
}
