package plugin

import (
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/mesh-audit/mesh-audit/internal/lib/shell"
	"github.com/mesh-audit/mesh-audit/internal/load/render"
	"github.com/mesh-audit/mesh-audit/internal/load/render/generator"
)

const renderUsage = "Shell `command` that prints the manifests. The environment's name is in $" + generator.Variable

// addRendering defines the flags for Helm, Flux and Argo CD.
func (f *inputFlags) addRendering(cmd *cobra.Command) {
	flags, r := cmd.Flags(), &f.Rendering
	f.cmd = cmd
	flags.StringVar(&r.Generator.Command, "render", "", renderUsage)
	flags.StringArrayVar(&r.Values, "values", nil, "Values file for a Helm chart specified with -f (repeatable)")
	flags.StringArrayVar(&r.ChartDirs, "chart-dir", nil, "Directory with remote Helm charts as NAME-VERSION.tgz (repeatable)")
	flags.StringArrayVar(&r.Variables, "var", nil, "Flux or helmfile variable as KEY=VALUE (repeatable)")
	flags.StringVar(&r.Destination, "destination", "", "Analyze only the resources that Argo CD or Flux deploys to the named cluster")
	flags.StringVar(&r.HelmfileEnvironment, "helmfile-environment", "", "Read helmfiles for this environment, as with helmfile -e")
	flags.StringVar(&f.environment, "environment", "", "Use the paths and settings of this environment in "+settingsName)
	network := flags.VarPF((*networkFlag)(&r.Network), "allow-network", "",
		"Download remote Helm charts and Kustomize resources: true, false or known (only from the base revision's hosts and --known-host)")
	network.NoOptDefVal = "true"
	flags.StringSliceVar(&r.KnownHosts, "known-host", nil, "Host that --allow-network=known may contact (repeatable)")
	_ = cmd.MarkFlagFilename("values", "yaml", "yml", "json")
	_ = cmd.MarkFlagDirname("chart-dir")
}

// networkFlag is a Boolean flag whose default differs from both values, and that also accepts "known".
type networkFlag render.Network

func (n *networkFlag) Type() string     { return "bool" }
func (n *networkFlag) IsBoolFlag() bool { return true }
func (n *networkFlag) String() string {
	if render.Network(*n) == render.NetworkKnown {
		return "known"
	}
	return strconv.FormatBool(render.Network(*n) == render.NetworkAllowed)
}

func (n *networkFlag) Set(text string) error {
	switch allowed, err := strconv.ParseBool(text); {
	case text == "known":
		*n = networkFlag(render.NetworkKnown)
	case err != nil:
		return errors.New("use true, false or known")
	case allowed:
		*n = networkFlag(render.NetworkAllowed)
	default:
		*n = networkFlag(render.NetworkDenied)
	}
	return nil
}

// bindCaches lets all inputs of the command share downloads and rendered releases.
func (f *inputFlags) bindCaches(g *global) {
	bar := g.newProgress()
	f.Rendering.CacheDir = render.UserCacheDir()
	f.Rendering.Downloads = render.NewDownloads(func(done, started int) {
		if done == started {
			bar.done()
		} else {
			bar.printf("downloading charts: %d of %d", done, started)
		}
	})
}

func (f *inputFlags) validateRendering() error {
	if f.flags.Changed("render") && strings.TrimSpace(f.Rendering.Generator.Command) == "" {
		return usageError("--render must not be empty")
	}
	for _, name := range []string{"kustomize", "values", "chart-dir"} {
		if list, ok := f.flags.Lookup(name).Value.(pflag.SliceValue); ok && slices.Contains(list.GetSlice(), "") {
			return usageError("--%s must not be empty", name)
		}
	}
	for _, value := range []string{"known", "false"} { // without "=", the flag allows every host
		if f.Rendering.Network == render.NetworkAllowed && slices.Contains(f.flags.Args(), value) {
			return usageError("--allow-network needs an equals sign before its value: --allow-network=%s", value)
		}
	}
	return nil
}

// commandWithoutPaths returns the current command without -f, -R and -k, for suggesting other inputs.
// It omits the kubectl flags that can hold credentials.
func commandWithoutPaths(cmd *cobra.Command) string {
	flags := flagArguments(cmd.Flags(), func(name string) bool {
		return !slices.Contains([]string{"filename", "recursive", "kustomize", "token", "password"}, name)
	})
	return strings.TrimSpace(cmd.CommandPath() + " " + shell.Join(slices.Concat(cmd.Flags().Args(), flags)...))
}

// inputArguments returns the flags that select the mesh, for suggesting another command on the same input.
func inputArguments(flags *pflag.FlagSet) string {
	return shell.Join(flagArguments(flags, func(name string) bool { return isInputFlag(flags, name) })...)
}

func isInputFlag(flags *pflag.FlagSet, name string) bool {
	common := []string{"filename", "recursive", "kustomize", "demo", "on", "namespace", "settings", "traffic"}
	return slices.Contains(common, name) || sectionOf(name).input || isConnectionFlag(flags.Lookup(name))
}

// flagArguments returns the included flags that are set, as command-line arguments.
func flagArguments(flags *pflag.FlagSet, include func(name string) bool) (args []string) {
	flags.Visit(func(flag *pflag.Flag) {
		if !include(flag.Name) {
			return
		}
		values := []string{flag.Value.String()}
		if list, ok := flag.Value.(pflag.SliceValue); ok {
			values = list.GetSlice()
		}
		for _, value := range values {
			switch flag.NoOptDefVal {
			case "":
				args = append(args, "--"+flag.Name, repeatedValue(flag, value))
			case value:
				args = append(args, "--"+flag.Name)
			default:
				args = append(args, "--"+flag.Name+"="+value)
			}
		}
	})
	return args
}
