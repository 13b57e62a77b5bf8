package plugin

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
)

// section is a part of a command's help: flags that serve one purpose.
type section struct {
	title string
	input bool // the flags select or describe the mesh
	flags []string
}

// sections are the flags that few users need. The help describes them only with --verbose.
var sections = []section{
	{"Manifest flags", true, []string{
		"exclude", "inject", "values", "chart-dir", "var", "destination", "helmfile-environment", "allow-network", "known-host", "environment",
		"render", "base",
	}},
	{"Control plane flags (override the values found in the input)", true, []string{
		"istio-version", "revision", "mesh-config", "set-env", "set-mesh", "jwks-bytes",
		"base-istio-version", "base-mesh-config", "base-set-env", "head-istio-version",
	}},
	{"Multicluster flags", true, []string{"remote", "base-remote", "head-remote"}},
	{"Cluster access flags", true, []string{"only-namespace", "timeout", "qps", "burst", "chunk-size", "api-stats"}},
	{"Prometheus flags", false, []string{"prometheus-selector", "prometheus-config"}},
	{"Lint flags", false, []string{"lint-budget", "lint-rule", "lint-severity", "lint-skip"}},
	{"Less common flags", false, []string{"show", "settings-from", "prune", "envoy", "all-namespaces"}},
}

// mainSections group the main flags of a command by job. They take precedence over sections.
var mainSections = map[string][]section{
	"diff": {{"Comparison flags", false, []string{"base", "head", "on", "delete"}}},
	"suggest": {
		{"Traffic flags", false, []string{"prometheus", "traffic", "save-traffic", "declared-only", "print-query", "pushes"}},
		{"Flags for writing Sidecars", false, []string{"update", "per", "exact", "canary", "top"}},
		{"Flags for checking Sidecars", false, []string{"check", "proxy-logs", "add-only"}},
		{"Ambient mode flags", false, []string{"ambient"}},
	},
}

// alwaysDescribed are the flags of sections that the short help describes too, because most repositories need them.
var alwaysDescribed = []string{"environment", "allow-network"}

// describedInShortHelp adds --set-env and --set-mesh for the commands with which users try a setting.
func describedInShortHelp(cmd *cobra.Command, flag string) bool {
	triesFeatureFlags := cmd.Name() == "scope" || cmd.Name() == "diff"
	return slices.Contains(alwaysDescribed, flag) || triesFeatureFlags && (flag == "set-env" || flag == "set-mesh")
}

// sectionOf returns the section of a flag, or the zero value for a flag that the help always shows.
func sectionOf(flag string) section {
	for _, s := range sections {
		if slices.Contains(s.flags, flag) {
			return s
		}
	}
	return section{}
}

// shortHelpExamples is the number of examples that the help shows without --verbose.
const shortHelpExamples = 4

// helpDetails is the annotation of a command that continues its description with --verbose.
const helpDetails = "mesh-audit/help-details"

// help prints a command's help, wrapped to the output. As in kubectl, "options" lists the global flags.
func (g *global) help(cmd *cobra.Command, _ []string) {
	p := textui.New(cmd.OutOrStdout(), columns(cmd.OutOrStdout()), g.colored())
	p.Prose(cmp.Or(cmd.Long, cmd.Short+"."))
	details := cmd.Annotations[helpDetails]
	if g.verbose && details != "" {
		p.Blank()
		p.Prose(details)
	}
	usage := p.Section("Usage:")
	if cmd.HasParent() {
		usage.Text(cmd.UseLine())
	}
	if cmd.HasAvailableSubCommands() {
		usage.Text(cmd.CommandPath() + " COMMAND")
	}
	if len(cmd.Aliases) > 0 {
		p.Section("Aliases:").Text(cmd.NameAndAliases())
	}
	for _, group := range slices.Concat(cmd.Groups(), []*cobra.Group{{Title: "Commands:"}}) {
		printCommands(p, cmd, group)
	}
	abridged := false
	if cmd.HasExample() {
		p.Section("Examples:")
		examples := strings.Split(cmd.Example, "\n\n")
		if abridged = !g.verbose && cmd.HasParent() && len(examples) > shortHelpExamples; abridged {
			examples = examples[:shortHelpExamples]
		}
		p.Shell(strings.Join(examples, "\n\n"))
	}
	flags := printMainSections(p, cmd)
	printFlags(p, "Flags", flags, func(name string) bool {
		return name != "help" && sectionOf(name).title == "" || !g.verbose && describedInShortHelp(cmd, name)
	})
	// The short help names every flag, because the GitHub Action searches it for the features of a version.
	var others []string
	for _, s := range sections {
		if g.verbose {
			printFlags(p, s.title, flags, func(name string) bool { return slices.Contains(s.flags, name) })
			continue
		}
		for _, name := range s.flags {
			if flags.Lookup(name) != nil && !describedInShortHelp(cmd, name) {
				others = append(others, "--"+name)
			}
		}
	}
	if len(others) > 0 {
		p.Section("Other flags:").Paragraph(strings.Join(others, ", "))
	}
	p.Blank()
	if abridged || len(others) > 0 {
		p.Paragraph(`Run "` + cmd.CommandPath() + ` --help -v" for all flags and examples.`)
	}
	if cmd.HasAvailableSubCommands() {
		p.Paragraph(`Run "` + cmd.CommandPath() + ` COMMAND --help" for details about a command.`)
	}
	p.Paragraph(`Run "kubectl mesh-audit options" for global flags, such as -n and --context.`)
}

// printMainSections returns the flags that it has not printed.
func printMainSections(p *textui.Printer, cmd *cobra.Command) *pflag.FlagSet {
	flags := cmd.LocalNonPersistentFlags()
	var printed []string
	for _, s := range mainSections[cmd.Name()] {
		printFlags(p, s.title, flags, func(name string) bool { return slices.Contains(s.flags, name) })
		printed = append(printed, s.flags...)
	}
	rest := pflag.NewFlagSet(cmd.Name(), pflag.ContinueOnError)
	flags.VisitAll(func(f *pflag.Flag) {
		if !slices.Contains(printed, f.Name) {
			rest.AddFlag(f)
		}
	})
	return rest
}

func printCommands(p *textui.Printer, parent *cobra.Command, group *cobra.Group) {
	var list *textui.Printer
	position := func(cmd *cobra.Command) int {
		return slices.IndexFunc(allSubcommands(), func(sub subcommand) bool { return sub.name == cmd.Name() })
	}
	byPosition := func(a, b *cobra.Command) int { return position(a) - position(b) }
	for _, cmd := range slices.SortedStableFunc(slices.Values(parent.Commands()), byPosition) {
		if cmd.GroupID != group.ID || !cmd.IsAvailableCommand() {
			continue
		}
		if list == nil {
			list = p.Section(group.Title)
		}
		list.Item(textui.Plain, fmt.Sprintf("%-*s", cmd.NamePadding(), cmd.Name()), cmd.Short)
	}
}

// printFlags prints a section with the visible flags that belong to it, if there are any.
func printFlags(p *textui.Printer, title string, flags *pflag.FlagSet, belongs func(name string) bool) {
	var shown []*pflag.Flag
	width := 0
	flags.VisitAll(func(f *pflag.Flag) {
		if !f.Hidden && belongs(f.Name) {
			shown, width = append(shown, f), max(width, len(flagSyntax(f))+1)
		}
	})
	if len(shown) == 0 {
		return
	}
	p = p.Section(title + ":")
	for _, f := range shown {
		_, usage := pflag.UnquoteUsage(f)
		if !slices.Contains([]string{"", "[]", "0", "0s", "false"}, f.DefValue) {
			usage += " (default: " + f.DefValue + ")"
		}
		p.Item(textui.Plain, fmt.Sprintf("%-*s", width, flagSyntax(f)), usage)
	}
}

// flagSyntax returns a flag as it is typed, such as "-o, --output format".
func flagSyntax(f *pflag.Flag) string {
	syntax := "    --" + f.Name
	if f.Shorthand != "" {
		syntax = "-" + f.Shorthand + ", --" + f.Name
	}
	switch value, _ := pflag.UnquoteUsage(f); {
	case f.Value.Type() == "bool":
		return syntax
	case f.NoOptDefVal != "":
		return syntax + "[=" + value + "]"
	default:
		return syntax + " " + strings.TrimSuffix(value, "Array")
	}
}

// The groups of commands in the help of the plugin.
var commandGroups = []*cobra.Group{
	{ID: "answer", Title: "Analysis commands:"},
	{ID: "input", Title: "Export commands:"},
	{ID: "plugin", Title: "Other commands:"},
}
