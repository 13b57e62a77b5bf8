package plugin

import (
	"context"
	"slices"

	"github.com/spf13/cobra"

	"github.com/mesh-audit/mesh-audit/internal/load"
)

// completeCall completes the caller, then the host that it calls.
func completeCall(g *global, from *inputFlags) cobra.CompletionFunc {
	callers, hosts := completeProxies(g, from), completeHosts(g, from)
	return func(cmd *cobra.Command, args []string, prefix string) ([]string, cobra.ShellCompDirective) {
		position := len(args)
		if position > 0 && isTypeAndName(args[0], "") {
			position--
		}
		switch position {
		case 0:
			return callers(cmd, args, prefix)
		case 1:
			return hosts(cmd, args, prefix)
		}
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
}

// completeHosts completes the hosts of Services and ServiceEntries.
func completeHosts(g *global, from *inputFlags) cobra.CompletionFunc {
	return func(cmd *cobra.Command, _ []string, prefix string) ([]string, cobra.ShellCompDirective) {
		if from.Demo == "" && !from.Files() {
			return completeFrom(cmd, prefix, g.clusterHosts)
		}
		return completeFrom(cmd, prefix, from.hosts)
	}
}

// hosts are those that files give, as a caller of another namespace writes them.
func (f *inputFlags) hosts(ctx context.Context) (out []string) {
	options := *f.Options
	options.Notef, options.Loaded = func(string, ...any) {}, func(*load.Result) {}
	if slices.Contains(options.Filenames, load.Stdin) {
		return nil
	}
	mesh, err := options.Read(ctx)
	if err != nil || mesh.Snapshot == nil {
		return nil
	}
	for i := range mesh.Snapshot.Services {
		out = append(out, mesh.Snapshot.Services[i].Name+"."+mesh.Snapshot.Services[i].Namespace)
	}
	for i := range mesh.Snapshot.ServiceEntries {
		out = append(out, mesh.Snapshot.ServiceEntries[i].Spec.GetHosts()...)
	}
	return out
}
