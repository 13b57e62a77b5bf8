package plugin

import (
	"slices"

	"github.com/spf13/cobra"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/lint"
	"github.com/mesh-audit/mesh-audit/internal/decide/verdict"
	"github.com/mesh-audit/mesh-audit/report"
)

// ruleFlags say which rules of lint count, and for what.
type ruleFlags struct {
	prefix     string // of their names
	rules      []string
	skip       []string
	severities []string
	budget     string
}

func (f *ruleFlags) add(cmd *cobra.Command, prefix string) {
	f.prefix = prefix
	flags := cmd.Flags()
	flags.StringSliceVar(&f.rules, prefix+"rule", nil, "Run only these lint rules, by ID, name or ID prefix such as MA1")
	flags.StringSliceVar(&f.skip, prefix+"skip", nil, "Skip these lint rules")
	flags.StringSliceVar(&f.severities, prefix+"severity", nil, "Override the severity of lint rules, such as MA1006=info")
	flags.StringVar(&f.budget, prefix+"budget", "", "Report proxies whose configuration exceeds this size, such as 2MB (MA4005)")
	fixedCompletion(cmd, prefix+"rule", ruleCompletions()...)
	fixedCompletion(cmd, prefix+"skip", ruleCompletions()...)
}

func (f *ruleFlags) toOptions() (lint.Options, error) {
	options, err := verdict.LintRules{Prefix: f.prefix, Rules: f.rules, Skip: f.skip, Severities: f.severities, Budget: f.budget}.Options()
	return options, inputError(err)
}

func unknownRule(name string) string { return verdict.UnknownRule(name) }

func completeRules(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
	return ruleCompletions(), cobra.ShellCompDirectiveNoFileComp
}

func ruleCompletions() []string {
	var out []string
	for _, r := range lint.Rules {
		out = append(out, r.ID+"\t"+r.Name)
	}
	return out
}

func listRules(g *global, format string) error {
	var rules []result.LintRule
	for _, r := range slices.Concat(lint.Rules, lint.CapacityRules) {
		rules = append(rules, result.LintRule{ID: r.ID, Name: r.Name, Severity: r.Severity, Title: r.Page().Title})
	}
	switch format {
	case "":
		return report.Rules(g.streams.Out, rules, g.textOptions(true))
	case "json":
		return report.DocumentJSON(g.streams.Out, rules)
	case "yaml":
		return report.DocumentYAML(g.streams.Out, rules)
	}
	return usageError("--list supports only -o text, json or yaml")
}
