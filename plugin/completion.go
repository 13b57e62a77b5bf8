package plugin

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"

	"github.com/mesh-audit/mesh-audit/internal/lib/userfile"
	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
)

// completeScript is what kubectl runs to complete a plugin's arguments: an
// executable kubectl_complete-NAME on the PATH.
const completeScript = `#!/usr/bin/env sh
# Completes the arguments of "kubectl mesh-audit"; kubectl 1.26 and later call it.
exec kubectl mesh-audit __complete "$@"
`

const (
	completeScriptName = "kubectl_complete-mesh_audit"
	pluginName         = "kubectl-mesh_audit"
)

func newCompletionCommand(g *global) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "completion (bash | zsh | fish | install)",
		Short: "Set up shell completion",
		Long: `Set up shell completion.

"completion install" enables completion for "kubectl mesh-audit" by adding ` + completeScriptName + `
to your PATH. It requires kubectl's own completion to be enabled in your shell.
The other arguments print a completion script for the standalone kubectl-mesh_audit binary.`,
		Example: `  # Enable completion for kubectl mesh-audit
  kubectl mesh-audit completion install

  # Enable completion for the standalone binary
  source <(kubectl-mesh_audit completion bash)`,
		ValidArgs: []string{"bash", "zsh", "fish"},
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) != 1 {
				return usageError("%s requires one of these arguments: bash, zsh, fish, install", cmd.CommandPath())
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			out := g.streams.Out
			switch args[0] {
			case "bash":
				return cmd.Root().GenBashCompletionV2(out, true)
			case "zsh":
				return cmd.Root().GenZshCompletion(out)
			case "fish":
				return cmd.Root().GenFishCompletion(out, true)
			}
			return usageError("no completion for %q: use bash, zsh, fish or install", args[0])
		},
	}
	cmd.AddCommand(newInstallCommand(g))
	return cmd
}

func newInstallCommand(g *global) *cobra.Command {
	var dir string
	cmd := &cobra.Command{
		Use:   "install",
		Short: "Install " + completeScriptName + " so that kubectl completes the plugin's arguments",
		Args:  cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			target, err := installCompletion(dir)
			if err != nil {
				return unreadError(err)
			}
			fmt.Fprintf(g.streams.Out, "installed %s\n", target)
			if !onPath(filepath.Dir(target)) {
				g.notef("note: %s is not in the PATH. Add it so that kubectl can find the script.", filepath.Dir(target))
			}
			return nil
		},
	}
	cmd.Flags().StringVar(&dir, "dir", "", "Directory to install into (default: the plugin's directory)")
	_ = cmd.MarkFlagDirname("dir")
	return cmd
}

// installCompletion writes the script and returns its path. It replaces an
// older script of its own, and refuses to replace anything else.
func installCompletion(dir string) (string, error) {
	if dir == "" {
		self, err := os.Executable()
		if err != nil {
			return "", fmt.Errorf("cannot locate the plugin (specify --dir): %w", err)
		}
		dir = filepath.Dir(onPathAs(self))
	}
	target := filepath.Join(dir, completeScriptName)
	if old, err := os.ReadFile(target); err == nil && !strings.Contains(string(old), "kubectl mesh-audit __complete") {
		return "", fmt.Errorf("%s exists and was not created by mesh-audit: remove it or specify another --dir", target)
	}
	if err := userfile.WriteBytes(target, []byte(completeScript), 0o755); err != nil {
		return "", fmt.Errorf("cannot install completion (use --dir with a writable directory in your PATH): %w", err)
	}
	return target, os.Chmod(target, 0o755)
}

// onPathAs is where kubectl finds the plugin: krew has links in the PATH to
// where it keeps the binaries. self if it is not there.
func onPathAs(self string) string {
	found, err := exec.LookPath(pluginName)
	if err != nil {
		return self
	}
	one, err := os.Stat(found)
	other, err2 := os.Stat(self)
	if errors.Join(err, err2) != nil || !os.SameFile(one, other) {
		return self
	}
	return found
}

func onPath(dir string) bool {
	for _, d := range filepath.SplitList(os.Getenv("PATH")) {
		if filepath.Clean(d) == filepath.Clean(dir) {
			return true
		}
	}
	return false
}

// completionLimit and completionTimeout keep the shell responsive.
const (
	completionLimit   = 500
	completionTimeout = 3 * time.Second
)

// registerCompletions completes the values of flags that name cluster objects or
// entries of the kubeconfig.
func registerCompletions(root *cobra.Command, g *global) {
	namespaces := func(cmd *cobra.Command, _ []string, prefix string) ([]string, cobra.ShellCompDirective) {
		return completeFrom(cmd, prefix, func(ctx context.Context) []string { return g.objectNames(ctx, "", "namespace", "", "") })
	}
	g.completeFlag(root, "namespace", namespaces)
	for _, cmd := range root.Commands() {
		if cmd.Flags().Lookup("only-namespace") != nil {
			g.completeFlag(cmd, "only-namespace", namespaces)
		}
	}
	for flag, names := range map[string]func(clientcmdapi.Config) []string{
		"context": func(c clientcmdapi.Config) []string { return slices.Sorted(maps.Keys(c.Contexts)) },
		"cluster": func(c clientcmdapi.Config) []string { return slices.Sorted(maps.Keys(c.Clusters)) },
		"user":    func(c clientcmdapi.Config) []string { return slices.Sorted(maps.Keys(c.AuthInfos)) },
	} {
		g.completeFlag(root, flag, func(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
			config, err := g.config.ToRawKubeConfigLoader().RawConfig()
			if err != nil {
				return nil, cobra.ShellCompDirectiveNoFileComp
			}
			return names(config), cobra.ShellCompDirectiveNoFileComp
		})
	}
}

// completeProxies completes what names a proxy: workloads of the files or the demo
// mesh that the flags name, else those of the cluster.
func completeProxies(g *global, from *inputFlags) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, prefix string) ([]string, cobra.ShellCompDirective) {
		qualifier := ""
		if len(args) > 0 && isTypeAndName(args[0], prefix) {
			qualifier = args[0] + "/"
		}
		names, directive := completeFrom(cmd, qualifier+prefix, func(ctx context.Context) []string {
			if from.Demo != "" || from.Files() {
				return from.workloads(ctx, g.namespace(), qualifier+prefix)
			}
			return g.clusterWorkloads(ctx, qualifier+prefix)
		})
		for i := range names {
			names[i] = strings.TrimPrefix(names[i], qualifier)
		}
		return names, directive
	}
}

// completeSides completes diff's arguments: two paths, and a proxy of the second,
// unless flags say what is compared.
func completeSides(g *global, from *sideFlags) cobra.CompletionFunc {
	proxies := completeProxies(g, &from.input)
	return func(cmd *cobra.Command, args []string, prefix string) ([]string, cobra.ShellCompDirective) {
		if from.Base != "" || from.Head != "" || from.Demo != "" || from.Files() {
			return proxies(cmd, args, prefix)
		}
		if len(args) < 2 {
			return nil, cobra.ShellCompDirectiveDefault
		}
		from.Filenames = args[1:2]
		return proxies(cmd, args, prefix)
	}
}

// workloads lists those that have proxies as tables name them, else by their name
// alone, or as TYPE/NAME where that was begun; none if the files cannot be read.
func (f *inputFlags) workloads(ctx context.Context, namespace, prefix string) []string {
	options := *f.Options
	options.Namespace = namespace
	options.Notef, options.Loaded = func(string, ...any) {}, func(*load.Result) {}
	if slices.Contains(options.Filenames, load.Stdin) {
		return nil
	}
	mesh, err := options.Read(ctx)
	if err != nil {
		return nil
	}
	typed, _, _ := strings.Cut(prefix, "/")
	names, alone := map[string]bool{}, map[string]bool{}
	if workloadTypes[typed] == "service" {
		for i := range mesh.Snapshot.Services {
			svc := &mesh.Snapshot.Services[i]
			if name := typed + "/" + svc.Name; len(svc.Spec.Selector) > 0 && (namespace == "" || svc.Namespace == namespace) && strings.HasPrefix(name, prefix) {
				names[name] = true
			}
		}
	}
	for _, p := range audit.Proxies(mesh.Snapshot, audit.Selection{Namespace: namespace}) {
		kind, name, found := strings.Cut(p.Workload, "/")
		switch {
		case !found:
			name = p.Name
		case workloadTypes[typed] == kind:
			name = typed + "/" + name
		}
		if strings.HasPrefix(name, prefix) {
			alone[name] = true
		}
		if namespace == "" && workloadTypes[typed] != kind {
			name = p.Namespace + "/" + name
		}
		if strings.HasPrefix(name, prefix) {
			names[name] = true
		}
	}
	if len(names) == 0 {
		names = alone
	}
	return slices.Sorted(maps.Keys(names))
}
