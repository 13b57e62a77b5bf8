package plugin

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/mesh-audit/mesh-audit/internal/load/settings"
	"github.com/mesh-audit/mesh-audit/internal/shared/shell"
	"github.com/mesh-audit/mesh-audit/report"
)

const settingsName = settings.FileName

// usesSettings reports whether the settings file applies to the command. It does not apply to the demo meshes.
func (g *global) usesSettings(cmd *cobra.Command) bool {
	demo := cmd.Flags().Lookup("demo")
	return demo != nil && demo.Value.String() == "" && g.settingsFile != "none"
}

// settings applies the repository's settings file. diff uses settings.Plan instead.
func (g *global) settings(cmd *cobra.Command) error {
	if !g.usesSettings(cmd) && cmd.Flags().Changed("environment") {
		return usageError("--environment needs a settings file, so it cannot be used with --demo or --settings none")
	}
	if !g.usesSettings(cmd) || cmd.Name() == "diff" {
		return nil
	}
	if err := g.useDefaultEnvironment(cmd); err != nil {
		return err
	}
	file, err := g.selectEnvironment(cmd)
	if err != nil {
		return err
	}
	if laysFiles(cmd.Flags()) {
		g.releases, g.remotes = file.Releases, file.Remotes()
		g.manifestNamespace = cmp.Or(file.Values(settings.NamespaceKey)...)
	}
	return g.applySettings(cmd, file, settings.Keys, []string{"remote", settings.NamespaceKey})
}

// selectEnvironment loads the settings for --environment, and applies the environment's paths.
func (g *global) selectEnvironment(cmd *cobra.Command) (settings.File, error) {
	flags := cmd.Flags()
	name, _ := flags.GetString("environment") // empty if the command has no such flag
	file, err := settings.Load(g.settingsFile)
	if err == nil {
		file, err = file.Select(name)
	}
	switch {
	case err != nil:
		return file, usageError("%w", err)
	case name == "" && flags.Changed("environment"):
		return file, usageError("--environment is empty")
	}
	if flags.Changed("render") {
		file = file.ForGenerator()
	}
	g.environments = file.Environments()
	err = g.applySettings(cmd, file, settings.PathKeys, nil)
	if err == nil && name != "" && !flags.Changed("filename") && !flags.Changed("kustomize") && !flags.Changed("render") {
		err = inputError(file.NoFilesError(name))
	}
	return file, err
}

// fromSettings annotates a flag that the settings file has set.
const fromSettings = "mesh-audit/from-settings"

// applySettings sets the flags that are not on the command line, and reports them. The caller applies the keys in except.
func (g *global) applySettings(cmd *cobra.Command, file settings.File, keys, except []string) error {
	flags := cmd.Flags()
	var applied []string
	for _, key := range keys {
		flag := settingOf(cmd, key)
		if flag == nil || flag.Changed || flag.Name == "fail-on" && flags.Changed("series") || // --series has no verdict
			(key == "on" || key == "remote" || key == settings.NamespaceKey) && !laysFiles(flags) {
			continue
		}
		for _, value := range file.Values(key) {
			separator := " "
			if flag.NoOptDefVal != "" {
				separator = "="
			}
			applied = append(applied, "--"+flag.Name+separator+report.Clean(shell.Quote(value)))
			if slices.Contains(except, key) {
				continue
			}
			if err := flags.Set(flag.Name, value); err != nil {
				return usageError("%s: %s: %w", file.Name, key, err)
			}
			_ = flags.SetAnnotation(flag.Name, fromSettings, []string{key})
		}
	}
	if len(applied) > 0 {
		g.notef("note: %s sets %s", file.Name, strings.Join(applied, " "))
	}
	return nil
}

// laysFiles tells whether files are given that are no mesh by themselves.
func laysFiles(flags *pflag.FlagSet) bool {
	names, _ := flags.GetStringSlice("filename")
	return (len(names) > 0 || flags.Changed("kustomize") || flags.Changed("render")) &&
		!slices.ContainsFunc(names, func(name string) bool { return filepath.Ext(name) == ".snap" })
}

// settingOf is the command's flag that a setting is for; nil: it has none. What begins
// with the name of a command is for that one, which then does not take the plain name.
func settingOf(cmd *cobra.Command, key string) *pflag.Flag {
	if own, ok := strings.CutPrefix(key, cmd.Name()+"-"); ok {
		return cmd.Flags().Lookup(own)
	}
	if slices.Contains(settings.Keys, cmd.Name()+"-"+key) {
		return nil
	}
	return cmd.Flags().Lookup(key)
}

// onlyOnce refuses a flag that takes one value and is given twice: the first
// would be dropped without a word.
func onlyOnce(flags *pflag.FlagSet) {
	flags.VisitAll(func(f *pflag.Flag) {
		switch f.Value.Type() {
		case "string", "int", "int64", "float32", "duration":
			f.Value = &single{Value: f.Value}
		}
	})
}

// single is the value of a flag that is given once.
type single struct {
	pflag.Value
	set bool
}

// Set refuses the second value.
func (s *single) Set(text string) error {
	if s.set && text != s.String() {
		return fmt.Errorf("the flag accepts only one value and is already set to %s", s.String())
	}
	s.set = true
	return s.Value.Set(text)
}
