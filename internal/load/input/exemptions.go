package input

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/load/render"
)

// exemptions returns the value of render.Change.Exemptions.
func (c *comparison) exemptions() []render.Exemption {
	own := render.Exemption{
		Patterns:    c.Exclude,
		Directories: slices.Concat([]string{"."}, c.Filenames, c.AllKustomizations()),
		Files:       []string{c.On, c.forBase.MeshConfigFrom.File, c.forHead.MeshConfigFrom.File},
	}
	all := append(c.Rendering.Exemptions(), own)
	for i := range all {
		all[i].Directories = c.withinRepository(all[i].Directories)
		all[i].Files = c.withinRepository(all[i].Files)
	}
	return all
}

// withinRepository is like allInRepository, but omits the names outside the repository.
func (c *comparison) withinRepository(names []string) (paths []string) {
	for _, name := range names {
		inside, err := c.inRepository(name)
		if err == nil && name != "" {
			paths = append(paths, inside)
		}
	}
	return paths
}
