package accept

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	"go.yaml.in/yaml/v3"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// Ceiling records the size> condition that a change set in the settings, for checks that use the settings of an older revision.
// Stored files can have it, but --accept does not write it.
type Ceiling struct {
	Bytes int64 `yaml:"bytes"`
	// Environments have that setting. They can include more than those of the file, which are the default.
	Environments []string `yaml:"environments,omitempty,flow"`
	Line         int      `yaml:"-"`
}

func (c Ceiling) key() string {
	return fmt.Sprint(c.Bytes, slices.Sorted(slices.Values(c.Environments)))
}

func parseCeiling(node *yaml.Node) (Ceiling, error) {
	fields, err := fieldsOf(node, "bytes", "environments")
	if err != nil {
		return Ceiling{}, err
	}
	c := Ceiling{Environments: textsOf(fields["environments"]), Line: node.Line}
	if slices.Contains(c.Environments, "") {
		return c, errorAt(fields["environments"].Line, "environments must be a list of names")
	}
	c.Bytes, err = parseBytes("bytes", cmp.Or(fields["bytes"], node))
	return c, err
}

func parseBytes(key string, node *yaml.Node) (int64, error) {
	bytes, err := strconv.ParseInt(textOf(node), 10, 48) // leaves room for sums and the tolerance
	if err != nil || bytes <= 0 {
		return 0, errorAt(node.Line, "%s must be a positive number, without a unit", key)
	}
	return bytes, nil
}

// partOf returns the entries of a file that apply, or nil.
func (s Scope) partOf(f *File) *File {
	isIncluded := s.includes(f)
	ceilings := slices.DeleteFunc(slices.Clone(f.Ceilings), func(c Ceiling) bool {
		applies := slices.Contains(c.Environments, s.Environment) || len(c.Environments) == 0 && isIncluded
		return !applies || !s.UsesSettings
	})
	switch {
	case isIncluded:
		part := *f
		part.Ceilings = ceilings
		return &part
	case len(ceilings) > 0:
		return &File{Name: f.Name, Reason: f.Reason, Ceilings: ceilings, Edits: f.Edits, needsEdit: f.needsEdit}
	}
	return nil
}

// applyCeilings records the highest accepted ceiling in the budget.
func applyCeilings(d *result.Diff, files []*File) {
	if d.Budget == nil {
		return
	}
	d.Budget.Accepted = nil
	d.Budget.AcceptedLimit = 0
	for _, f := range files {
		for _, c := range f.Ceilings {
			if c.Bytes >= d.Budget.Limit && c.Bytes > d.Budget.AcceptedLimit && f.reviewOf(d).includes(nil) {
				d.Budget.Accepted = &result.Acceptance{Reason: f.Reason, Source: result.Source{File: f.Name, Line: c.Line}}
				d.Budget.AcceptedLimit = c.Bytes
			}
		}
	}
}
