package settings

import (
	"cmp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/load/complete"
	"github.com/mesh-audit/mesh-audit/internal/load/render"
)

// Checked are the environments that a comparison covers.
type Checked struct {
	Names []string // the default environment first; "" is the input of the command line
	// Dropped are no longer defined, although their manifests remain. If the base configures the check, a change cannot escape it that way.
	Dropped []string
	// Skipped describes the environments that have nothing to compare.
	Skipped []string

	selected map[Part]bool // by an environment; nil without a Git revision
	retired  []Part        // may leave the input together with their environments
}

// Part is a destination or a helmfile environment. Key is the setting that selects it.
type Part struct{ Key, Name string }

const destinationKey, helmfileKey = "destination", "helmfile-environment"

func partsNamed(key string, names []string) (parts []Part) {
	for _, name := range names {
		parts = append(parts, Part{key, name})
	}
	return parts
}

func (f *File) parts() []Part {
	return append(partsNamed(destinationKey, f.values[destinationKey]), partsNamed(helmfileKey, f.values[helmfileKey])...)
}

// Parts are the alternatives to the parts that an environment selects.
type Parts struct {
	// ShowsMesh reports that the selected part has injection labels, or Istio or Gateway API resources.
	ShowsMesh bool
	// HasMeshResources is like ShowsMesh, without the injection labels.
	HasMeshResources bool

	head         []Part
	destinations []Part // of both sides, because deleting an Application can delete its resources
}

// Record adds one side of a comparison. The head must be the last.
func (p *Parts) Record(selected *render.Settings, read *load.Result) {
	found := cmp.Or(read.Rendering, &render.Summary{})
	p.HasMeshResources = p.HasMeshResources || complete.UsesAmbient(read)
	for id := range found.Definitions {
		p.HasMeshResources = p.HasMeshResources || strings.HasSuffix(id.Group, ".istio.io") || strings.HasPrefix(id.Group, "gateway.")
	}
	p.ShowsMesh = p.ShowsMesh || p.HasMeshResources || complete.SayingOf(read) == complete.Told
	if p.head = nil; selected.Destination != "" {
		p.head = partsNamed(destinationKey, found.Destinations)
		p.destinations = append(p.destinations, p.head...)
	}
	if selected.HelmfileEnvironment != "" {
		p.head = append(p.head, partsNamed(helmfileKey, found.HelmfileEnvironments)...)
	}
}

// Skip records why an environment is not checked.
func (c *Checked) Skip(name, why string) { c.Skipped = append(c.Skipped, name+" ("+why+")") }

// unselected returns the parts that no environment selects. It returns each part only once.
func (c *Checked) unselected(found Parts) (out []Part) {
	for i, part := range slices.Concat(found.head, found.destinations) {
		if c.selected != nil && !c.selected[part] && (i < len(found.head) || !slices.Contains(c.retired, part)) {
			c.selected[part], out = true, append(out, part)
		}
	}
	return out
}

func (f *File) inputPaths() []string {
	if f.hasOnlyReleases() {
		return f.releasePaths()
	}
	return slices.Concat(f.Values("filename"), f.Values("kustomize"))
}

// environments returns the environments to check. The comparison must not have selected one.
func (c *comparison) environments() (checked Checked) {
	pathsOf := (*File).inputPaths
	hasAny := func(v *Version, f *File) bool {
		return slices.ContainsFunc(pathsOf(f), func(name string) bool {
			return v.tree == nil || strings.ContainsAny(name, "*?[{") || v.has(c.places, name)
		})
	}
	checked.selected = map[Part]bool{}
	for name, environment := range c.Head.environments {
		if known := c.Check.environments[name]; known != nil || len(pathsOf(environment)) > 0 { // a change cannot exempt itself
			for _, part := range append(cmp.Or(known, environment).parts(), c.Check.parts()...) {
				checked.selected[part] = true
			}
		}
	}
	keepsAll := len(c.Base.environments) > 0
	for _, name := range c.Base.Environments() {
		old := c.Base.environments[name]
		if !c.fromBase {
			checked.retired = append(checked.retired, old.parts()...)
		}
		renamed := func(other string) bool {
			return c.Base.environments[other] == nil && slices.Equal(pathsOf(c.Head.environments[other]), pathsOf(old))
		}
		if c.Head.environments[name] != nil || slices.ContainsFunc(c.Head.Environments(), renamed) {
			continue
		}
		sharesInput := func(other string) bool { // it shows whether the environment still exists
			kept := c.Head.environments[other]
			return len(old.parts()) > 0 && slices.EqualFunc(old.parts(), kept.parts(), func(a, b Part) bool { return a.Key == b.Key }) &&
				slices.Equal(pathsOf(kept), pathsOf(old)) && slices.Equal(kept.values["exclude"], old.values["exclude"])
		}
		if keepsAll = false; slices.ContainsFunc(c.Head.Environments(), sharesInput) {
			continue
		}
		if c.fromBase && hasAny(&c.Head, old) {
			checked.Dropped = append(checked.Dropped, name)
		} else if name != c.renamedEnvironment() {
			checked.Skip(name, "removed by the change")
		}
	}
	for _, name := range c.Head.Environments() {
		switch environment, old := c.Head.environments[name], c.Base.environments[name]; {
		case environment.isStale && (old == nil || old.isStale):
			checked.Skip(name, environment.stale[0].String())
		case name == c.Check.DefaultEnvironment():
			checked.Names = slices.Insert(checked.Names, 0, name)
		case !environment.hasInput(c.hasGenerator) && (old == nil || !old.hasInput(c.hasGenerator)):
			checked.Skip(name, "no files")
		case old == nil && keepsAll && !hasAny(&c.Base, environment):
			checked.Skip(name, "new, with no earlier version to compare")
		default:
			checked.Names = append(checked.Names, name)
		}
	}
	return checked
}
