package plugin

import (
	"slices"

	"github.com/spf13/cobra"

	"github.com/mesh-audit/mesh-audit/internal/load/settings"
)

// namesInput reports whether the command line selects an input, so that the default environment does not apply.
func namesInput(cmd *cobra.Command) bool {
	flags := cmd.Flags()
	anyChanged := func(names ...string) bool { return slices.ContainsFunc(names, flags.Changed) }
	switch {
	case flags.Lookup("environment") == nil, anyChanged("environment", "series"):
		return true
	case anyChanged("render"): // the command needs the environment's name
		return false
	case anyChanged("filename", "kustomize"):
		return true
	case cmd.Name() == "snapshot", cmd.Name() == "verify": // their subject is a running cluster
		return true
	case cmd.Name() == "lint" && flags.NArg() > 0: // it describes a rule
		return true
	}
	return anyChanged("context", "kubeconfig", "cluster", "server", "only-namespace") && !anyChanged("on", "base")
}

// useDefaultEnvironment sets --environment, unless the command line selects another input.
func (g *global) useDefaultEnvironment(cmd *cobra.Command) error {
	if namesInput(cmd) {
		return nil
	}
	file, err := settings.Load(g.settingsFile)
	if err != nil {
		return usageError("%w", err)
	}
	if name := file.DefaultEnvironment(); name != "" {
		return cmd.Flags().Set("environment", name)
	}
	return nil
}
