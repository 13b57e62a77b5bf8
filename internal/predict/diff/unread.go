package diff

import (
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// lacks reports whether an object of one side may be missing from the other only
// because it, or the file that it may be in, could not be read there. A document
// of which not even a name could be read may be any object of the file that
// corresponds to its own.
func (c *comparer) lacks(other *side, o *result.Object) bool {
	for i := range other.Diagnostics {
		if c.mayBe(other, &other.Diagnostics[i], o) {
			return true
		}
	}
	for i := range other.Templates {
		if t := &other.Templates[i]; !c.remains(other, t) && c.mayBe(other, t, o) {
			c.tellTemplate(other, *t)
			return true
		}
	}
	for i := range other.Gaps {
		if g := &other.Gaps[i]; g.Kind == result.Unread && g.Object.Kind == "File" && c.correspond(other, g.Object.Source.File, o.Source.File) {
			return true
		}
	}
	return false
}

// mayBe reports whether what could not be read on one side may be an object of the other.
func (c *comparer) mayBe(other *side, d *result.Diagnostic, o *result.Object) bool {
	kind, _, _ := strings.Cut(o.Kind, ".")
	switch {
	case d.Kept || c.unchanged(d) || d.Object.Kind != "" && d.Object.Kind != kind:
		return false
	case d.Object.Name != "":
		return d.Object.Name == o.Name && (d.Object.Namespace == o.Namespace || d.Object.Namespace == "")
	}
	return c.correspond(other, d.Source.File, o.Source.File)
}

// remains reports whether a template of one side is one on the other, too.
func (c *comparer) remains(of *side, t *result.Diagnostic) bool {
	own := c.base
	if of == c.base {
		own = c.head
	}
	return slices.ContainsFunc(own.Templates, func(was result.Diagnostic) bool {
		return was.Object.Kind == t.Object.Kind && was.Object.Name == t.Object.Name && c.correspond(of, t.Source.File, was.Source.File)
	})
}

// tellTemplate makes a template something that could not be read, once.
func (c *comparer) tellTemplate(of *side, t result.Diagnostic) {
	if t.Side = "head"; of == c.base {
		t.Side = "base"
	}
	if !slices.Contains(c.out.Diagnostics, t) {
		c.out.Diagnostics = append(c.out.Diagnostics, t)
	}
}

// correspond reports whether a file of one side may be what the other side has
// as theirs: each is among those of its side that are most like the other, or
// neither side has anything like it. Files are alike by how their paths end,
// since the directories that are compared have other names.
func (c *comparer) correspond(other *side, theirs, ours string) bool {
	if theirs == "" || ours == "" {
		return false
	}
	own := c.head
	if other == c.head {
		own = c.base
	}
	alike := common(steps(theirs), steps(ours))
	return alike == other.files().most(ours) && alike == own.files().most(theirs)
}

func steps(file string) []string { return strings.Split(strings.ReplaceAll(file, `\`, "/"), "/") }

// common is how many steps at the end two paths have in common.
func common(a, b []string) int {
	n := 0
	for n < min(len(a), len(b)) && a[len(a)-1-n] == b[len(b)-1-n] {
		n++
	}
	return n
}

// fileNames are the ends of the paths of a side's files.
type fileNames map[string]bool

func (s *side) files() fileNames {
	if s.names != nil {
		return s.names
	}
	s.names = fileNames{}
	for i := range s.Objects {
		s.names.add(s.Objects[i].Source.File)
	}
	for _, d := range slices.Concat(s.Diagnostics, s.Templates) {
		s.names.add(d.Source.File)
	}
	for i := range s.Gaps {
		s.names.add(s.Gaps[i].Object.Source.File)
	}
	return s.names
}

func (f fileNames) add(file string) {
	path := steps(file)
	for i := range path {
		f[end(path, i)] = true
	}
}

// most is how many steps at the end one of the files has in common with another.
func (f fileNames) most(file string) int {
	path := steps(file)
	for i := range path {
		if f[end(path, i)] {
			return len(path) - i
		}
	}
	return 0
}

func end(path []string, from int) string { return strings.Join(path[from:], "/") }
