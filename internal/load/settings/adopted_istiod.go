package settings

import (
	"path"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/lib/slashpath"
	"github.com/mesh-audit/mesh-audit/internal/lib/userfile"
	"github.com/mesh-audit/mesh-audit/internal/load/render"
)

// adoptIstiodValues also renders the base with the first istiod releases of the settings, if they only name values files that the
// base already has. Otherwise, those files would stay unread in the base, and the change that declares them would be incomplete.
func (c *comparison) adoptIstiodValues() {
	isIstiod := func(r render.DeclaredRelease) bool { return path.Base(r.Chart) == "istiod" }
	if c.baseDescribesNothing() || slices.ContainsFunc(c.Base.Releases, isIstiod) {
		return
	}
	for _, r := range c.Head.Releases {
		// A repository or a version could be part of the change.
		isDefaultChart := r.Chart == "istio/istiod" && r.Repository == "" && r.Version == ""
		if r.IsNew && isDefaultChart && c.baseHasValues(r.Values) {
			c.Base.Releases = append(c.Base.Releases, r)
			c.warn(c.Head.Name, "The change adds release "+r.Name+" to the settings. "+
				"This report assumes that it is already deployed, with the earlier version of its values files.")
		}
	}
}

func (c *comparison) baseHasValues(list []render.DeclaredValues) bool {
	isNew := func(values render.DeclaredValues) bool {
		if values.File == "" {
			return true
		}
		_, err := c.readTracked(&c.Base, slashpath.Join(slashpath.Dir(c.Head.Name), values.File), userfile.Config)
		return err != nil
	}
	return len(list) > 0 && !slices.ContainsFunc(list, isNew)
}
