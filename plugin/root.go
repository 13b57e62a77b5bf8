// Package plugin implements the command line. It parses flags, calls the analysis packages and
// prints their reports. It contains no Istio logic.
package plugin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"k8s.io/cli-runtime/pkg/genericclioptions"
	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
)

const rootLong = `See which configuration each Istio proxy receives, what it costs, and how to reduce it safely.

mesh-audit reads a live cluster or your manifests (-f, -k), and predicts the Envoy configuration
that istiod sends to each proxy. It also traces requests through that configuration, to show what
a change would break. It never writes to a cluster or reads its Secrets.

Exit codes:
  0  The command succeeded and its checks passed.
  1  A check failed, or diff found differences.
  2  The command line or settings are invalid, or the input contains several environments.
  3  The analysis is incomplete. Partial results are still reported.`

const rootExample = `  # Show what the proxies of the current cluster receive (or try --demo)
  kubectl mesh-audit scope

  # Generate Sidecars from observed traffic, and check them
  kubectl mesh-audit suggest --prometheus auto --update sidecars.yaml
  kubectl mesh-audit diff -f sidecars.yaml --prometheus auto --fail-on lost

  # Find problems in the built-in demo mesh
  kubectl mesh-audit lint --demo

  # Set up your repository, write its Sidecars, and check the changes on your branch
  kubectl mesh-audit init
  kubectl mesh-audit suggest --prometheus auto --update .
  kubectl mesh-audit diff --base origin/main...HEAD`

// Main runs the command line and returns the exit status.
func Main(ctx context.Context, args []string, streams genericiooptions.IOStreams) int {
	root, g := newRoot(streams, subcommandsFor(args))
	if slices.ContainsFunc(args, isCompletionRequest) {
		g.enableFlagCompletion(root)
	}
	_ = clearReportDir(reportDirIn(root, args)) // if diff starts, it tries again and reports the error
	root.SetArgs(args)
	err := execute(ctx, root)
	var exit *exitError
	if err != nil && !(errors.As(err, &exit) && exit.cause == nil) {
		printError(streams.ErrOut, err)
	}
	return statusOf(err)
}

// printError wraps an error for a terminal. In a log, it stays on one line so that it can be searched.
func printError(out io.Writer, err error) {
	text := cleanLines("error: " + err.Error())
	if !terminal(out) && os.Getenv("COLUMNS") == "" {
		fmt.Fprintln(out, text)
		return
	}
	for line := range strings.SplitSeq(text, "\n") {
		if textui.Width(line) > columns(out) && !strings.HasPrefix(line, " ") { // indented lines are commands or lists
			line = cleanLines(strings.Join(textui.Wrap("", "  ", line, columns(out)), "\n"))
		}
		fmt.Fprintln(out, line)
	}
}

// patience is how long what was interrupted may take to end by itself.
const patience = time.Second

// execute runs the command. What does not heed that it was interrupted, such as
// a computation or a read from a terminal, is left alone: the process ends.
func execute(ctx context.Context, root *cobra.Command) error {
	done := make(chan error, 1)
	go func() { done <- withoutPanic(func() error { return root.ExecuteContext(ctx) }) }()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
	}
	select {
	case err := <-done:
		return err
	case <-time.After(patience):
		clearLine(root.ErrOrStderr())
		return unreadError(fmt.Errorf("interrupted: %w", ctx.Err()))
	}
}

// NewCommand builds the command tree.
func NewCommand(streams genericiooptions.IOStreams) *cobra.Command {
	root, g := newRoot(streams, allSubcommands())
	g.enableFlagCompletion(root)
	return root
}

func newRoot(streams genericiooptions.IOStreams, subcommands []subcommand) (*cobra.Command, *global) {
	config := genericclioptions.NewConfigFlags(true).WithDeprecatedPasswordFlag()
	g := &global{config: config, streams: streams}
	root := &cobra.Command{
		Use:           "kubectl-mesh_audit",
		Short:         "Measure and shrink Istio proxy configuration",
		Long:          rootLong,
		Example:       rootExample,
		Version:       version(),
		SilenceUsage:  true,
		SilenceErrors: true,
		Args:          knownCommand,
		RunE:          func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
		// no command has one of its own
		PersistentPreRunE: func(cmd *cobra.Command, args []string) error {
			return cmp.Or(useSlashes(cmd, args), g.validate(), checkOutputFlag(cmd))
		},
		Annotations: map[string]string{cobra.CommandDisplayNameAnnotation: "kubectl mesh-audit"},
	}
	root.SetIn(streams.In)
	root.SetOut(streams.Out)
	root.SetErr(streams.ErrOut)
	root.CompletionOptions.DisableDefaultCmd = true
	config.AddFlags(root.PersistentFlags())
	g.addFlags(root.PersistentFlags())
	root.SetFlagErrorFunc(flagError)
	root.AddGroup(commandGroups...)
	for _, sub := range subcommands {
		cmd := sub.build(g)
		cmd.GroupID = sub.group
		root.AddCommand(cmd)
	}
	root.SetHelpCommandGroupID("plugin")
	root.SetHelpFunc(g.help)
	root.SetVersionTemplate("mesh-audit {{.Version}}\n")
	root.Flags().Bool("version", false, "Print the version")
	for _, cmd := range root.Commands() {
		g.followKubectl(cmd)
		onlyOnce(cmd.Flags())
	}
	registerCompletions(root, g)
	g.completeFlag(root, "color", cobra.FixedCompletions(colors, cobra.ShellCompDirectiveNoFileComp))
	return root, g
}

// knownCommand refuses what is no command, with those that may be meant.
func knownCommand(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	cmd.SuggestionsMinimumDistance = 2
	meant := ""
	if names := cmd.SuggestionsFor(args[0]); len(names) > 0 {
		meant = "\nDid you mean " + strings.Join(names, " or ") + "?"
	}
	return usageError("unknown command %q for %q%s", args[0], cmd.CommandPath(), meant)
}

func newOptionsCommand(g *global) *cobra.Command {
	return &cobra.Command{
		Use:   "options",
		Short: "List the global flags",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			p := textui.New(g.streams.Out, g.width(), g.colored())
			printFlags(p, "Global flags", cmd.Root().PersistentFlags(), func(string) bool { return true })
			return p.Err()
		},
	}
}

func newVersionCommand(g *global) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "version",
		Short: "Print the version of the plugin and the newest Istio releases that it knows",
		Args:  cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			_, err := fmt.Fprintf(g.streams.Out, "mesh-audit %s\n%s\n", version(), knownReleases())
			return err
		},
	}
	addOutputFlag(cmd, new(string))
	acceptAllFlag(cmd)
	return cmd
}

func knownReleases() string {
	var releases []string
	for _, release := range slices.Backward(mesh.NewestReleases) {
		releases = append(releases, release.String())
	}
	return "Newest known Istio releases: " + strings.Join(releases, " ")
}

// released is the version of a released binary, set when it is linked (make dist).
var released string

// version tells the release, else the module version that the binary was built from.
func version() string {
	if released != "" {
		return released
	}
	info, ok := debug.ReadBuildInfo()
	if !ok || info.Main.Version == "" {
		return "(devel)"
	}
	return info.Main.Version
}

// OS returns the process's own streams.
func OS() genericiooptions.IOStreams {
	return genericiooptions.IOStreams{In: os.Stdin, Out: os.Stdout, ErrOut: io.Writer(os.Stderr)}
}
