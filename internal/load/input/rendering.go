package input

import (
	"errors"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/lib/slashpath"
	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/load/render"
)

// asMisuse marks the loading errors that a different command line resolves.
func (o *Options) asMisuse(err error) error {
	var environments *load.Versions
	var destination *render.UnknownDestination
	if errors.As(err, &environments) {
		environments.Command = o.Command
		environments.InSettings = o.Rendering.PathsFromSettings && o.Tree != nil
		if len(o.Environments) > 0 {
			environments.Choices = nil
		}
		for _, name := range o.Environments {
			environments.Choices = append(environments.Choices, render.Choice{Environment: name})
		}
	} else if !errors.As(err, &destination) && !errors.Is(err, render.ErrValuesWithoutChart) {
		return err
	}
	return &Misuse{err}
}

// renderingInTree returns the rendering settings for a revision or the work tree, with paths from the repository root.
func (c *comparison) renderingInTree(typed *render.Settings) (render.Settings, error) {
	out := *typed
	out.WorkTree, out.Pool, out.Values, out.Trial = c.repo.top, c.Rendering.Pool, nil, c.Rendering.Trial
	out.Ignored = c.Rendering.Ignored
	out.HookPhase = c.Rendering.HookPhase
	out.AddedKustomizations = nil
	for _, name := range c.Rendering.AddedKustomizations {
		inside, err := c.inRepository(name)
		if err != nil {
			return out, err
		}
		out.AddedKustomizations = append(out.AddedKustomizations, inside)
	}
	if c.baseRead != nil && c.baseRead.tree != nil {
		out.Base = c.baseRead.files.Rendering
	}
	for _, name := range typed.Values {
		inside, err := c.inRepository(name)
		if err != nil { // the same file on disk applies to both sides
			if inside, err = slashpath.Abs(name); err != nil {
				return out, err
			}
		}
		out.Values = append(out.Values, inside)
	}
	out.Releases = slices.Clone(out.Releases)
	for i := range out.Releases {
		var err error
		if out.Releases[i].Source.File, err = c.inRepository(out.Releases[i].Source.File); err != nil {
			return out, err
		}
	}
	return out, nil
}

// shareHosts lets the head download from the hosts that the base uses.
func (c *comparison) shareHosts(settings *render.Settings, isBase bool) {
	settings.IsBase = isBase && !c.BaseUsesHeadSettings && (!settings.Copy || c.sameRenderingSettings())
	settings.KnownHosts = slices.Concat(settings.KnownHosts, c.baseRead.summary().Hosts())
}

// sameRenderingSettings matters for the directories and remote clusters of the base, which are rendered with the head's settings.
func (c *comparison) sameRenderingSettings() bool {
	return !c.BaseUsesHeadSettings && (c.BaseInput == nil ||
		slices.Equal(c.BaseInput.Rendering.Variables, c.Rendering.Variables) && slices.Equal(c.BaseInput.Rendering.Values, c.Rendering.Values))
}

// fromCurrentDirectory makes the paths in suggested commands relative to the current directory.
func (c *comparison) fromCurrentDirectory(err error) error {
	var environments *load.Versions
	if !errors.As(err, &environments) {
		return err
	}
	relative := func(names []string) (out []string) {
		for _, name := range names {
			if rel, err := slashpath.Rel(c.repo.Prefix, name); err == nil {
				name = rel
			}
			out = append(out, name)
		}
		return out
	}
	for i := range environments.Choices {
		choice := &environments.Choices[i]
		choice.Filenames, choice.Kustomizations = relative(choice.Filenames), relative(choice.Kustomizations)
	}
	return err
}
