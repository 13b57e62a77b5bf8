package plugin

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/mesh-audit/mesh-audit/audit/lint"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/decide/gate"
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
	_ = cmd.RegisterFlagCompletionFunc(prefix+"rule", completeRules)
	_ = cmd.RegisterFlagCompletionFunc(prefix+"skip", completeRules)
}

func (f *ruleFlags) toOptions() (o lint.Options, err error) {
	chosen, err := rulesOf(f.prefix+"rule", f.rules)
	if err != nil {
		return o, err
	}
	skipped, err := rulesOf(f.prefix+"skip", f.skip)
	if err != nil {
		return o, err
	}
	o.Rules, o.SmallCosts = []*lint.Rule{}, len(f.rules) > 0
	for _, r := range lint.Rules {
		if (len(f.rules) == 0 || chosen[r]) && !skipped[r] {
			o.Rules = append(o.Rules, r)
		}
	}
	if f.budget != "" {
		most, err := gate.ParseBytes(f.budget)
		if err != nil {
			return o, usageError("--%sbudget %q: specify a size such as 200KiB", f.prefix, f.budget)
		}
		o.Budget = int64(most)
	}
	o.Severities = map[string]result.Severity{}
	for _, text := range f.severities {
		name, severity, _ := strings.Cut(text, "=")
		rules, err := rulesOf(f.prefix+"severity", []string{name})
		if err != nil {
			return o, err
		}
		if !slices.Contains(result.Severities, result.Severity(severity)) {
			return o, usageError("--%sseverity %q: must be RULE=error, RULE=warning or RULE=info", f.prefix, text)
		}
		for rule := range rules {
			o.Severities[rule.ID] = result.Severity(severity)
		}
	}
	return o, nil
}

// rulesOf are the rules that the values of a flag name.
func rulesOf(flag string, names []string) (map[*lint.Rule]bool, error) {
	out := map[*lint.Rule]bool{}
	for _, name := range names {
		known := len(out)
		for _, r := range lint.Rules {
			if r.Name == name || name != "" && strings.HasPrefix(r.ID, strings.ToUpper(name)) {
				out[r] = true
			}
		}
		if len(out) == known && lint.Find(name) == nil {
			return nil, usageError("--%s: %s", flag, unknownRule(name))
		}
	}
	return out, nil
}

func completeRules(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
	var out []string
	for _, r := range lint.Rules {
		out = append(out, r.ID+"\t"+r.Name)
	}
	return out, cobra.ShellCompDirectiveNoFileComp
}

func unknownRule(name string) string {
	if r := lint.Lookup(name); r != nil {
		return r.ID + " is reported by the capacity command, not by lint"
	}
	matches := func(r *lint.Rule) bool {
		return len(name) > len("MA") && strings.HasPrefix(r.ID, strings.ToUpper(name))
	}
	if slices.ContainsFunc(lint.CapacityRules, matches) {
		return "MA5xxx rules are reported by the capacity command, not by lint"
	}
	names := make([]string, len(lint.Rules))
	for i, r := range lint.Rules {
		names[i] = r.Name
	}
	return fmt.Sprintf("there is no rule %q. To list the rules, run: kubectl mesh-audit lint --list%s", name, didYouMean(name, names))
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
