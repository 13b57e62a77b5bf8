package plugin

import (
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/mesh-audit/mesh-audit/internal/lib/shell"
	"github.com/mesh-audit/mesh-audit/internal/load/input"
	"github.com/mesh-audit/mesh-audit/internal/load/settings"
)

const settingsName = settings.FileName

// usesSettings reports whether the settings file applies. It does not apply to the demo meshes.
func (f *inputFlags) usesSettings(g *global) bool { return f.Demo == "" && g.settingsFile != "none" }

// request returns what the user typed, apart from the values of the flags.
func (f *inputFlags) request(g *global) (settings.Request, error) {
	r := settings.Request{
		Typed: map[string]bool{}, File: g.settingsFile, NoFile: !f.usesSettings(g), Environment: f.environment, Verbose: g.verbose,
	}
	f.flags.Visit(func(flag *pflag.Flag) { r.Typed[flag.Name] = true })
	switch {
	case r.Typed["environment"] && r.NoFile:
		return r, usageError("--environment needs a settings file, so it cannot be used with --demo or --settings none")
	case r.Typed["environment"] && f.environment == "":
		return r, usageError("--environment is empty")
	}
	return r, nil
}

// resolve decides what the command reads, and completes the input options with the settings.
func (f *inputFlags) resolve(g *global) error {
	r, err := f.request(g)
	if err != nil {
		return err
	}
	r.Sides = input.Sides{Options: *f.Options, On: f.on}
	r.Sides.Notef = g.notef
	r.Accepts = func(flag string) bool { return f.flags.Lookup(flag) != nil }
	r.NoSavedTraffic = true
	if f.describeNeeds != nil {
		f.describeNeeds(&r)
	}
	resolved, err := settings.Resolve(r)
	if err != nil {
		return inputError(err)
	}
	*f.Options = resolved.Options
	f.on = resolved.Sources.On
	g.sources = resolved.Sources
	g.suggestsInit = resolved.File.Name == "" && !r.NoFile && !r.NoDefaultEnvironment
	return g.applyCommandSettings(f.cmd, resolved.File)
}

// initHint returns a line to append to an error about missing input, or "".
func (g *global) initHint() string {
	if !g.suggestsInit {
		return ""
	}
	return "\nTo audit a repository, first run: kubectl mesh-audit init"
}

// aboutCluster describes a command whose subject is a running cluster, unless the user names another input.
func aboutCluster(r *settings.Request) { r.NoDefaultEnvironment = true }

// applyCommandSettings applies the keys that start with a command's name, such as lint-skip.
// Their flags still count as not specified, so suggested commands do not repeat them.
func (g *global) applyCommandSettings(cmd *cobra.Command, file settings.File) error {
	for _, key := range settings.Keys {
		name, isOwn := strings.CutPrefix(key, cmd.Name()+"-")
		if !isOwn || cmd.Flags().Changed(name) || cmd.Flags().Changed("series") { // --series has no verdict
			continue
		}
		for _, value := range file.Values(key) {
			err := cmd.Flag(name).Value.Set(value)
			if err != nil {
				return usageError("%s: %s: %w", file.Name, key, err)
			}
			g.detailf("note: %s sets --%s %s", file.Name, name, shell.Quote(value))
		}
	}
	return nil
}
