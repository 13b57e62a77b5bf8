package settings

import (
	"cmp"
	"os"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/lib/slashpath"
	"github.com/mesh-audit/mesh-audit/internal/load/input"
)

// fromCheckout uses the settings file of a side that is a separate checkout.
func (v *Version) fromCheckout(dir string) (err error) {
	for _, name := range []string{FileName, alternativeFileName} {
		name = slashpath.Join(dir, name)
		if _, statErr := os.Stat(name); dir != "" && statErr == nil {
			v.checkout = dir
			v.File, err = Load(name)
			return err
		}
	}
	return nil
}

// useWorkTree recognizes the current checkout as the head of a Git revision, as in "diff HEAD .".
func (r *Request) useWorkTree() {
	withoutHead := *r
	withoutHead.Sides.Head = ""
	base, head := withoutHead.revisions()
	if base == "" || head != "" || r.NoFile || r.namesPaths() {
		return
	}
	named, namedErr := os.Stat(r.Sides.Head)
	current, currentErr := os.Stat(slashpath.Dir(find()))
	if namedErr == nil && currentErr == nil && os.SameFile(named, current) {
		r.Sides.Head = ""
	}
}

// useCheckouts makes the environment's paths resolve inside each side that is a checkout.
func (c *comparison) useCheckouts(sides *input.Sides) {
	if c.Base.checkout != "" && sides.Head == "" && len(sides.Delete) == 0 {
		c.Head.checkout = slashpath.Dir(c.Head.Name)
		sides.Head = c.Head.checkout
	}
	sides.Rendering.BaseIsCheckout = c.Base.checkout != ""
	sides.Rendering.HeadIsCheckout = c.Head.checkout != ""
}

// baseFile returns the settings with the base's paths and values, if they can differ from the head's.
// Describing an existing deployment for the first time is not a change, so the head's settings apply if the base describes nothing.
func (c *comparison) baseFile(sides *input.Sides) (file File, differs bool) {
	if !c.baseDescribesNothing() {
		return c.Base.File, true
	}
	return c.Head.movedTo(c.Base.Name), sides.Rendering.BaseIsCheckout || sides.Rendering.HeadIsCheckout
}

// locateAccepted finds the accepted changes of each checkout, so that only those that the head adds count.
func (c *comparison) locateAccepted(e *Environment) {
	if e.Sides.Rendering.HeadIsCheckout {
		e.AcceptedDir = cmp.Or(c.Check.movedTo(c.Head.Name).Values("accepted")...)
	}
	if e.Sides.Rendering.BaseIsCheckout || e.Sides.Rendering.HeadIsCheckout {
		e.BaseAcceptedDir = cmp.Or(c.Check.movedTo(c.Base.Name).Values("accepted")...)
	}
}

// movedTo returns the same settings, with their paths relative to another settings file.
func (f File) movedTo(name string) File {
	f.Name = cmp.Or(name, FileName)
	f.Releases = slices.Clone(f.Releases)
	for i := range f.Releases {
		f.Releases[i].Source.File = f.Name
	}
	return f
}

// ifDirectory returns the name of a directory, or else "".
func ifDirectory(name string) string {
	if info, err := os.Stat(name); err != nil || !info.IsDir() {
		return ""
	}
	return name
}
