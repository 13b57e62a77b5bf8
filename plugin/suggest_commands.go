package plugin

import (
	"bytes"
	"cmp"
	"fmt"
	"net/url"
	"os"
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/mesh-audit/mesh-audit/internal/advise/suggest"
	"github.com/mesh-audit/mesh-audit/internal/lib/shell"
	"github.com/mesh-audit/mesh-audit/internal/lib/slashpath"
	"github.com/mesh-audit/mesh-audit/internal/lib/userfile"
	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/load/input"
	"github.com/mesh-audit/mesh-audit/internal/load/settings"
	"github.com/mesh-audit/mesh-audit/plugin/internal/sizereport"
	"github.com/mesh-audit/mesh-audit/plugin/internal/update"
)

// commands returns the command lines for the next steps. They read the same mesh and traffic as this run.
func (f *suggestFlags) commands(cmd *cobra.Command, g *global, in *input.Mesh) sizereport.Commands {
	c := sizereport.Commands{
		Suggest: repeatCommand(cmd), File: cmp.Or(f.update, generatedFile(in)), Canary: f.Canary != "",
		Live: g.sources.Cluster, Running: in.Snapshot.Running(), ProxyLogs: f.proxyLogs, Demo: g.sources.Demo != "",
		Stdin: g.sources.ReadsStdin(),
		AllNamespaces: g.sources.Cluster && !g.sources.HasManifests() &&
			!cmd.Flags().Changed("namespace") && !cmd.Flags().Changed("all-namespaces"),
		Diff: repeatAs(cmd, "diff", "namespace", "all", "pushes"), Apply: g.withConnection("kubectl apply"),
		Delete: g.withConnection("kubectl delete"), NewSnapshots: newSnapshotFiles("before"),
		SaveAgain: repeatOnly(cmd, "snapshot") + " -o " + newSnapshotFiles("after")[0],
	}
	c.Workloads = repeatAs(cmd, cmd.Name(), slices.Concat(outputFlags, []string{"per"})...) + " --per workload"
	c.SuggestAnywhere = repeatFlags(cmd, cmd.Name(), sharedWith(cmd.Name(), outputFlags), absoluteValue)
	c.Check = repeatAs(cmd, cmd.Name(), slices.Concat(outputFlags, proposalFlags)...) + " --check"
	if !f.traffic.specified() && g.sources.HasTraffic() && !f.Traffic.End().IsZero() { // the saved data will expire
		c.Check += " --prometheus auto"
	}
	if !c.Canary && !c.Demo && f.update == "" {
		input := f.updateInput(g, in)
		c.Directory = input.Directory()
	}
	c.FileExists = !c.Demo && pathExists(c.Target())
	// diff and snapshot do not use the default environment as suggest does.
	environment := ""
	if g.sources.Environment != "" && !cmd.Flags().Changed("environment") {
		environment = " " + shell.Join("--environment", g.sources.Environment)
	}
	diffWithoutInput := repeatOnly(cmd, "diff", "traffic", "save-traffic", "prometheus", "prometheus-config", "prometheus-selector")
	switch {
	case g.sources.On == settings.Live && !cmd.Flags().Changed("on"):
		c.Preview = c.Diff + environment + " --on " + settings.Live
	case c.Demo, c.Live, g.sources.On != "":
		c.Preview = c.Diff
	default: // with -f, diff would compare the files with the cluster
		c.Preview = repeatAs(cmd, "snapshot", "namespace", "all") + environment + " -o " + sizereport.PreviewFile + "\n" +
			diffWithoutInput + " --base " + sizereport.PreviewFile
	}
	switch {
	case f.Demo:
		c.Diff += " --traffic " + demoTraffic
	case g.sources.On == settings.Live && !cmd.Flags().Changed("on"):
		c.Diff += environment + " --on " + settings.Live
		if c.Directory != "" && f.input.base == "" && update.IsCleanCheckout(cmd.Context(), c.Directory) {
			c.Diff += " --base HEAD"
		}
	case c.Demo, g.sources.On != "":
	case c.Live:
		c.Snapshot = repeatAs(cmd, "snapshot", "namespace", "all")
		c.Scope = repeatAs(cmd, "scope", "all", "top", "pushes", "traffic", "save-traffic",
			"prometheus", "prometheus-config", "prometheus-selector")
		if c.Directory != "" {
			c.Diff = ""
		}
	case c.Directory != "" && len(f.Manifests) == 0: // a snapshot
		c.Diff = ""
	case c.Directory != "" && !c.Stdin && update.IsCleanCheckout(cmd.Context(), c.Directory):
		c.Diff += environment + " --base HEAD"
	case c.Directory != "":
		c.Snapshot = repeatAs(cmd, "snapshot", "all") + environment
		c.DiffIsOnSnapshot = true
	default: // diff applies files only to a cluster, a snapshot or one directory
		c.Snapshot = repeatAs(cmd, "snapshot", "all") + environment
		c.Diff = diffWithoutInput
		c.DiffIsOnSnapshot = true
	}
	return c
}

// newSnapshotFiles returns an unused file name for each level of Sidecars.
func newSnapshotFiles(stem string) (names []string) {
	const levels = 2
	for n := 1; len(names) < levels; n++ {
		name := stem + ".snap"
		if n > 1 {
			name = fmt.Sprintf("%s-%d.snap", stem, n)
		}
		if !pathExists(name) {
			names = append(names, name)
		}
	}
	return names
}

func pathExists(name string) bool {
	_, err := os.Lstat(name)
	return err == nil
}

// generatedFile returns the first input file that suggest wrote, or "".
func generatedFile(in *input.Mesh) string {
	read := map[string]bool{}
	for i := range in.Snapshot.Sidecars {
		file := in.Snapshot.Sidecars[i].Source.File
		if info, err := os.Stat(file); err == nil && info.Mode().IsRegular() && !read[file] {
			read[file] = true
			if text, err := userfile.Read(file, userfile.Data); err == nil && bytes.HasPrefix(text, []byte(suggest.GeneratedPrefix)) {
				return file
			}
		}
	}
	return ""
}

// outputFlags choose what suggest does with its proposals.
var outputFlags = []string{"check", "declared-only", "update", "add-only"}

// proposalFlags select or rank the proposals, so they do not apply to --check.
var proposalFlags = []string{"per", "exact", "canary", "top", "pushes", "access-logs"}

// repeatCommand returns a command line for the same proposals, without the flags that choose the output.
func repeatCommand(cmd *cobra.Command) string {
	return repeatAs(cmd, cmd.Name(), outputFlags...)
}

// repeatAs returns a command line for another command, with the flags that it shares with this one.
func repeatAs(cmd *cobra.Command, name string, except ...string) string {
	return repeatFlags(cmd, name, sharedWith(name, except), repeatedValue)
}

func sharedWith(name string, except []string) func(flag string) bool {
	root, _ := newRoot(genericiooptions.IOStreams{}, subcommandsFor([]string{name}))
	other, _, _ := root.Find([]string{name})
	return func(flag string) bool {
		isShared := other.Flag(flag) != nil || flag == "save-traffic" && other.Flag("traffic") != nil
		return isShared && flag != "output" && !slices.Contains(except, flag)
	}
}

// repeatOnly is like repeatAs, but repeats only some flags, and those that select the cluster and the settings.
func repeatOnly(cmd *cobra.Command, name string, flags ...string) string {
	flags = slices.Concat(flags, connectionFlags, []string{"settings"})
	return repeatFlags(cmd, name, func(flag string) bool { return slices.Contains(flags, flag) }, repeatedValue)
}

// repeatedValue replaces standard input, which cannot be read again, with the file in which reports advise saving it.
// It also removes the credentials from a URL.
func repeatedValue(flag *pflag.Flag, value string) string {
	if value == load.Stdin && (flag.Name == "filename" || flag.Name == "on") {
		return sizereport.InputFile
	}
	if flag.Name == "prometheus" {
		if address, err := url.Parse(value); err == nil && address.User != nil {
			address.User = nil
			return address.String()
		}
	}
	return value
}

// absoluteValue keeps a value that is not a file, such as "-" or a Git revision.
func absoluteValue(flag *pflag.Flag, value string) string {
	value = repeatedValue(flag, value)
	if !isPathFlag(flag) {
		return value
	}
	_, statErr := os.Stat(value)
	absolute, err := slashpath.Abs(value)
	if statErr != nil || err != nil {
		return value
	}
	return absolute
}

// repeatFlags omits all global flags that could hold credentials.
func repeatFlags(cmd *cobra.Command, command string, include func(flag string) bool, valueOf func(*pflag.Flag, string) string) string {
	args := []string{"kubectl", "mesh-audit", command}
	local := cmd.LocalFlags()
	cmd.Flags().Visit(func(flag *pflag.Flag) {
		name := "--" + flag.Name
		if flag.Shorthand != "" {
			name = "-" + flag.Shorthand
		}
		list, isList := flag.Value.(pflag.SliceValue)
		switch {
		case !include(flag.Name):
		case flag.Name == "save-traffic": // the proposals depend on its earlier days
			args = append(args, "--traffic", valueOf(flag, flag.Value.String()))
		case local.Lookup(flag.Name) == nil && flag.Name != "namespace" && flag.Name != "settings" && !isConnectionFlag(flag):
		case isList:
			for _, value := range list.GetSlice() {
				args = append(args, name, valueOf(flag, value))
			}
		case flag.NoOptDefVal == "":
			args = append(args, name, valueOf(flag, flag.Value.String()))
		case flag.NoOptDefVal == flag.Value.String():
			args = append(args, name)
		default:
			args = append(args, name+"="+flag.Value.String())
		}
	})
	return shell.Join(args...)
}
