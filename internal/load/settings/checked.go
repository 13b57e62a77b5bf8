package settings

import (
	"slices"
	"strings"
)

// Checked are the environments that a comparison covers.
type Checked struct {
	Names []string // the default environment first
	// Dropped are no longer defined, although their manifests remain. If the base configures the check, a change cannot escape it that way.
	Dropped []string
	// Skipped describes the environments that have nothing to compare.
	Skipped []string
}

// Skip records why an environment is not checked.
func (c *Checked) Skip(name, why string) { c.Skipped = append(c.Skipped, name+" ("+why+")") }

// Environments returns the environments to check. The comparison must not have selected one.
func (c *Comparison) Environments() (checked Checked) {
	pathsOf := func(f *File) []string { return slices.Concat(f.Values("filename"), f.Values("kustomize")) }
	hasAny := func(v *Version, f *File) bool {
		return slices.ContainsFunc(pathsOf(f), func(name string) bool {
			return v.tree == nil || strings.ContainsAny(name, "*?[{") || v.has(c.places, name)
		})
	}
	keepsAll := len(c.Base.environments) > 0
	for _, name := range c.Base.Environments() {
		old := c.Base.environments[name]
		renamed := func(other string) bool {
			return c.Base.environments[other] == nil && slices.Equal(pathsOf(c.Head.environments[other]), pathsOf(old))
		}
		if c.Head.environments[name] != nil || slices.ContainsFunc(c.Head.Environments(), renamed) {
			continue
		}
		if keepsAll = false; c.fromBase && hasAny(&c.Head, old) {
			checked.Dropped = append(checked.Dropped, name)
		} else if name != c.renamedEnvironment() {
			checked.Skip(name, "removed by the change")
		}
	}
	for _, name := range c.Head.Environments() {
		switch environment, old := c.Head.environments[name], c.Base.environments[name]; {
		case name == c.Check.DefaultEnvironment():
			checked.Names = slices.Insert(checked.Names, 0, name)
		case len(pathsOf(environment)) == 0 && (old == nil || len(pathsOf(old)) == 0):
			checked.Skip(name, "no files")
		case old == nil && keepsAll && !hasAny(&c.Base, environment):
			checked.Skip(name, "new, with no earlier version to compare")
		default:
			checked.Names = append(checked.Names, name)
		}
	}
	return checked
}
