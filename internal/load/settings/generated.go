package settings

import (
	"cmp"
	"maps"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/load/input"
)

// generatedKeys select and render the manifests. The command of --render replaces them.
var generatedKeys = []string{"filename", "recursive", "kustomize", "values", destinationKey, helmfileKey}

// ForGenerator returns the settings of an environment without the inputs that --render replaces.
func (f File) ForGenerator() File {
	f.Releases = nil
	f.values = maps.Clone(f.values)
	maps.DeleteFunc(f.values, func(key string, _ []string) bool { return slices.Contains(generatedKeys, key) })
	return f
}

func (r *Request) hasGenerator() bool { return r.Sides.Rendering.Generator.Command != "" }

// namesPaths reports whether the command line has -f or -k.
func (r *Request) namesPaths() bool {
	return len(r.Sides.Filenames)+len(r.Sides.AllKustomizations()) > 0
}

// useGenerator gives the command the environment's name on each side.
func (c *comparison) useGenerator(base, head *input.Sides, name string) {
	head.Rendering.Generator.Environment = name
	base.Rendering.Generator.Environment = cmp.Or(c.baseName, name)
	for _, file := range []*File{&c.Check, &c.Base.File, &c.Head.File} {
		*file = file.ForGenerator()
	}
}

// hasInput is false for an environment with only a destination or a helmfile environment, which exempts that part from the check.
func (f *File) hasInput(hasGenerator bool) bool {
	isGenerated := hasGenerator && len(f.parts()) == 0
	return f.hasPaths() || f.hasOnlyReleases() || isGenerated
}

// WithInput returns the names of the environments that have manifests.
func (f File) WithInput(hasGenerator bool) []string {
	return slices.DeleteFunc(f.Environments(), func(name string) bool { return !f.environments[name].hasInput(hasGenerator) })
}
