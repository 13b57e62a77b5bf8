package plugin

import "github.com/spf13/cobra"

type subcommand struct {
	name, group string
	build       func(*global) *cobra.Command
}

// allSubcommands returns the commands in the order of the help.
func allSubcommands() []subcommand {
	return []subcommand{
		{"scope", "answer", newScopeCommand},
		{"suggest", "answer", newSuggestCommand},
		{"diff", "answer", newDiffCommand},
		{"lint", "answer", newLintCommand},
		{"explain", "answer", newExplainCommand},
		{"access", "answer", newAccessCommand},
		{"test", "answer", newTestCommand},
		{"verify", "answer", newVerifyCommand},
		{"capacity", "answer", newCapacityCommand},
		{"snapshot", "input", newSnapshotCommand},
		{"complete", "input", newCompleteCommand},
		{"init", "plugin", newInitCommand},
		{"rbac", "plugin", newRBACCommand},
		{"completion", "plugin", newCompletionCommand},
		{"options", "plugin", newOptionsCommand},
		{"version", "plugin", newVersionCommand},
	}
}

// subcommandsFor returns only the command that a command line starts with, if any, because
// defining the flags of all commands is about 5% of the work for a small mesh.
func subcommandsFor(args []string) []subcommand {
	all := allSubcommands()
	for _, sub := range all {
		if len(args) > 0 && args[0] == sub.name {
			return []subcommand{sub}
		}
	}
	return all
}
