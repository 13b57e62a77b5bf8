package plugin

import (
	"context"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/mesh-audit/mesh-audit/internal/load/git/revision"
)

// followKubectl gives a command and its subcommands kubectl's -A flag, TYPE NAME arguments and output templates.
func (g *global) followKubectl(cmd *cobra.Command) {
	for _, sub := range cmd.Commands() {
		g.followKubectl(sub)
	}
	flags := cmd.Flags()
	if readsCluster := flags.Lookup("only-namespace") != nil; readsCluster && flags.Lookup("all-namespaces") == nil {
		flags.BoolP("all-namespaces", "A", false, allNamespacesUsage(cmd))
	}
	if validate := cmd.Args; validate != nil {
		cmd.Args = func(cmd *cobra.Command, args []string) error {
			g.command = cmd
			err := validate(cmd, joinTypeAndName(cmd, args))
			if acceptsPaths(cmd) {
				return err
			}
			return g.rejectArguments(err, args)
		}
	}
	if run := cmd.RunE; run != nil {
		cmd.RunE = func(cmd *cobra.Command, args []string) error {
			g.command = cmd
			g.enableProgress(cmd.Context())
			defer g.progress.done()
			g.allNamespaces, _ = flags.GetBool("all-namespaces") // false for a command without the flag
			return g.withTemplate(cmd, func() error { return run(cmd, joinTypeAndName(cmd, args)) })
		}
	}
}

// acceptsPaths reports whether the arguments of a command can be files.
func acceptsPaths(cmd *cobra.Command) bool { return cmd.Name() == "diff" || cmd.Name() == "test" }

func allNamespacesUsage(cmd *cobra.Command) string {
	path := strings.Fields(cmd.CommandPath())
	if slices.Contains(path, "capacity") || slices.Contains(path, "snapshot") {
		return "Accepted as in kubectl. This command covers all namespaces, even with -n"
	}
	return "Include all namespaces (the default unless -n is given)"
}

// joinTypeAndName rewrites the arguments "deploy web" as "deploy/web", where they have no other meaning.
func joinTypeAndName(cmd *cobra.Command, args []string) []string {
	joinAt := func(i int) []string {
		if len(args) < i+2 || !isTypeAndName(args[i], args[i+1]) {
			return args
		}
		return slices.Concat(args[:i], []string{args[i] + "/" + args[i+1]}, args[i+2:])
	}
	switch name := cmd.Name(); {
	case name == "access" && len(args) == 2 && workloadType(args[0]) == "service":
		return args[1:]
	case name == "scope":
		args = joinAt(0)
		return joinAt(1)
	case name == "explain" && len(args) == 3:
		return joinAt(0)
	case name == "diff" && len(args) == 2 && isTypeAndName(args[0], args[1]):
		hasSides := cmd.Flags().Changed("base") || cmd.Flags().Changed("head")
		if hasSides || !namesMesh(cmd.Context(), args[0]) || !namesMesh(cmd.Context(), args[1]) {
			return joinAt(0)
		}
	case name == "diff":
		return joinAt(2)
	case name == "verify" && len(args) > 1 && isTypeAndName(args[0], args[1]):
		var joined []string
		for _, arg := range args[1:] {
			joined = append(joined, args[0]+"/"+arg)
		}
		return joined
	}
	return args
}

func isTypeAndName(kind, name string) bool {
	_, group, _ := strings.Cut(kind, ".") // otherwise, it is NAME.NAMESPACE
	isKnownGroup := slices.Contains([]string{"", "apps", "batch", "networking.istio.io"}, strings.TrimPrefix(group, "v1."))
	return workloadType(kind) != "" && isKnownGroup && !strings.ContainsAny(name, "/|")
}

// namesMesh reports whether an argument of diff is a path, the cluster or a Git revision.
func namesMesh(ctx context.Context, arg string) bool {
	if _, err := os.Stat(arg); err == nil || arg == "live" || arg == "-" || strings.HasPrefix(arg, "git:") {
		return true
	}
	repo, err := revision.Open(ctx, ".")
	if err != nil {
		return false
	}
	tree, err := repo.Tree(ctx, arg)
	return err == nil && tree.Close() == nil
}
