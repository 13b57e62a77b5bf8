package settings

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// InputSelection describes where the paths of an environment come from.
func (p *Plan) InputSelection(e *Environment) result.InputSelection {
	r := &p.request
	base, head := r.revisions()
	comparesTrees := base != "" || head != "" || e.Sides.Head != ""
	selection := result.InputSelection{ByFlags: r.namesPaths() || r.hasGenerator(), NeedsOverlay: comparesTrees && e.Sides.On == ""}
	if e.Name != "" && !selection.ByFlags {
		selection.SettingsFile = p.SettingsPath()
	}
	return selection
}

// skipReplaced records the environments that have a path which -f and -k omit.
func (p *Plan) skipReplaced(checked *Checked) {
	r := &p.request
	typed := p.files.fromRoot(slices.Concat(r.Sides.Filenames, r.Sides.AllKustomizations()))
	isOmitted := func(path string) bool { return !includesPath(typed, r.Sides.Recursive, path) }
	for _, name := range p.files.Check.Environments() {
		isSelected := r.Environment == "" || r.Environment == name
		if isSelected && slices.ContainsFunc(p.files.fromRoot(p.files.Check.environments[name].inputPaths()), isOmitted) {
			checked.Skip(name, "-f and -k replace its paths")
		}
	}
}

// fromRoot expands globs, and makes the paths relative to the repository's root, so that different spellings are equal.
func (c *comparison) fromRoot(names []string) []string {
	paths := c.inHead(names)
	for i, path := range paths {
		paths[i] = c.places.At(result.Source{File: path}).File
	}
	return paths
}
