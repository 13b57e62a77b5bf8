package settings

import (
	"os"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/lib/slashpath"
	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/load/render"
)

// LoadAbove reads the nearest settings file in or above a directory, within its Git repository. Without one, it is like Load.
func LoadAbove(dir string) (File, error) {
	const maxLevels = 64
	nearest := ""
	for range maxLevels {
		for _, base := range []string{FileName, alternativeFileName} {
			if _, err := os.Lstat(slashpath.Join(dir, base)); err == nil && nearest == "" {
				nearest = slashpath.Join(dir, base)
			}
		}
		if _, err := os.Stat(slashpath.Join(dir, ".git")); err == nil || dir == "." && nearest != "" {
			return Load(nearest)
		}
		dir = slashpath.Join(dir, "..")
	}
	return Load("")
}

// RenderOptions returns the options that render the paths of an environment.
func (f File) RenderOptions(environment string) (render.Options, error) {
	selected, err := f.Select(environment)
	if err != nil {
		return render.Options{}, err
	}
	var v Values
	if _, err := v.apply(selected, slices.Concat(PathKeys, Keys), nil); err != nil {
		return render.Options{}, err
	}
	v.Sides.Rendering.Releases = selected.Releases
	return RenderOptionsOf(&v.Sides.Options.Options), nil
}

// Inputs returns the options that render each environment of the head's settings, even if the plan does not check it.
func (p *Plan) Inputs() map[string]render.Options {
	inputs := map[string]render.Options{}
	for _, name := range p.files.Head.WithInput(false) {
		if options, err := p.files.Head.RenderOptions(name); err == nil { // the environment's own check reports the error
			inputs[name] = options
		}
	}
	return inputs
}

// uncheckedEnvironments returns the inputs of the environments that the comparison omits, including those that the change removes.
func (p *Plan) uncheckedEnvironments() (inputs []render.Options) {
	seen := slices.Clone(p.Names)
	for _, file := range []*File{&p.files.Head.File, &p.files.Base.File} {
		for _, name := range file.WithInput(false) {
			options, err := file.RenderOptions(name)
			if err == nil && !slices.Contains(seen, name) { // the environment's own check reports the error
				inputs = append(inputs, options)
			}
			seen = append(seen, name)
		}
	}
	return inputs
}

// exemptions covers all environments, because a path that is in none of them needs to be excluded only once.
func (p *Plan) exemptions() (all []render.Exemption) {
	for _, name := range p.files.Head.Environments() {
		c, err := p.files.forEnvironment(name)
		if err != nil { // the environment's own check reports the error
			continue
		}
		exemption := render.Exemption{
			Directories: slices.Concat([]string{slashpath.Dir(c.Head.Name)}, c.Head.Values("filename"), c.Head.Values("kustomize")),
			Files:       slices.Concat(c.Check.Values("on"), c.Head.Values("mesh-config")),
		}
		if !p.request.Typed["exclude"] {
			exemption.Patterns = c.Check.Values("exclude")
		}
		all = append(all, exemption)
	}
	return all
}

// RenderOptionsOf returns the paths of an input on disk, with the settings that render them.
func RenderOptionsOf(o *load.Options) render.Options {
	return render.Options{
		Settings: o.Rendering, Filenames: o.Filenames, Kustomizations: o.AllKustomizations(), Exclude: o.Exclude, Recursive: o.Recursive,
		Namespace: o.Namespace,
	}
}
