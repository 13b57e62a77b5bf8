package settings

import (
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// Checked are the environments that a comparison covers.
type Checked struct {
	Names []string // the default environment first
	// Dropped are no longer defined, although their manifests remain. If the base configures the check, a change cannot escape it that way.
	Dropped []string
	// Warnings name the environments that have nothing to compare.
	Warnings []result.Warning
}

// Environments returns the environments to check. The comparison must not have selected one.
func (c *Comparison) Environments() (checked Checked) {
	skip := func(name, why string) {
		checked.Warnings = append(checked.Warnings, result.Warning{Text: "Not checked: environment " + name + ", " + why + "."})
	}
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
		} else {
			skip(name, "which the change removes")
		}
	}
	for _, name := range c.Head.Environments() {
		switch environment, old := c.Head.environments[name], c.Base.environments[name]; {
		case name == c.Check.DefaultEnvironment():
			checked.Names = slices.Insert(checked.Names, 0, name)
		case len(pathsOf(environment)) == 0 && (old == nil || len(pathsOf(old)) == 0):
			skip(name, "which has no files")
		case old == nil && keepsAll && !hasAny(&c.Base, environment):
			skip(name, "which is new and has no earlier version to compare with")
		default:
			checked.Names = append(checked.Names, name)
		}
	}
	return checked
}
