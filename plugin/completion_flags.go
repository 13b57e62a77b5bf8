package plugin

import (
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// fixedValues is the annotation that lists the completions of a flag.
const fixedValues = "mesh-audit/values"

type flagCompletion struct {
	cmd      *cobra.Command
	flag     string
	complete cobra.CompletionFunc
}

func (g *global) completeFlag(cmd *cobra.Command, flag string, complete cobra.CompletionFunc) {
	g.completions = append(g.completions, flagCompletion{cmd, flag, complete})
}

func fixedCompletion(cmd *cobra.Command, flag string, values ...string) {
	_ = cmd.Flags().SetAnnotation(flag, fixedValues, values)
}

func isCompletionRequest(arg string) bool {
	return arg == cobra.ShellCompRequestCmd || arg == cobra.ShellCompNoDescRequestCmd
}

// enableFlagCompletion passes the completions to Cobra. Its global registry has no way to remove them,
// so the command tree and its streams stay in memory until the process ends.
func (g *global) enableFlagCompletion(root *cobra.Command) {
	for _, c := range g.completions {
		_ = c.cmd.RegisterFlagCompletionFunc(c.flag, c.complete)
	}
	enableFixedCompletion(root)
}

func enableFixedCompletion(cmd *cobra.Command) {
	cmd.Flags().VisitAll(func(flag *pflag.Flag) {
		if values, ok := flag.Annotations[fixedValues]; ok {
			_ = cmd.RegisterFlagCompletionFunc(flag.Name, cobra.FixedCompletions(values, cobra.ShellCompDirectiveNoFileComp))
		}
	})
	for _, child := range cmd.Commands() {
		enableFixedCompletion(child)
	}
}
