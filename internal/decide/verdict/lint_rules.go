package verdict

import (
	"fmt"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/lint"
	"github.com/mesh-audit/mesh-audit/internal/decide/gate"
	"github.com/mesh-audit/mesh-audit/internal/load/settings"
	"github.com/mesh-audit/mesh-audit/internal/resource/typo"
)

// LintRules are the values of the flags or settings that select lint rules.
type LintRules struct {
	Prefix                  string // of the flags' names
	Rules, Skip, Severities []string
	Budget                  string
}

// Options parses the values.
func (f LintRules) Options() (o lint.Options, err error) {
	chosen, err := rulesOf(f.Prefix+"rule", f.Rules)
	if err != nil {
		return o, err
	}
	skipped, err := rulesOf(f.Prefix+"skip", f.Skip)
	if err != nil {
		return o, err
	}
	o.Rules, o.SmallCosts = []*lint.Rule{}, len(f.Rules) > 0
	isPrefix := func(name string) bool { return lint.Find(name) == nil }
	o.Unlimited = f.Prefix == "" && len(f.Rules) > 0 && !slices.ContainsFunc(f.Rules, isPrefix)
	for _, r := range lint.Rules {
		if (len(f.Rules) == 0 || chosen[r]) && !skipped[r] {
			o.Rules = append(o.Rules, r)
		}
	}
	if f.Budget != "" {
		most, err := gate.ParseBytes(f.Budget)
		if err != nil {
			return o, settings.Invalidf("--%sbudget %q: specify a size such as 200KiB", f.Prefix, f.Budget)
		}
		o.Budget = int64(most)
	}
	o.Severities = map[string]result.Severity{}
	for _, text := range f.Severities {
		name, severity, _ := strings.Cut(text, "=")
		rules, err := rulesOf(f.Prefix+"severity", []string{name})
		if err != nil {
			return o, err
		}
		if !slices.Contains(result.Severities, result.Severity(severity)) {
			return o, settings.Invalidf("--%sseverity %q: must be RULE=error, RULE=warning or RULE=info", f.Prefix, text)
		}
		for rule := range rules {
			o.Severities[rule.ID] = result.Severity(severity)
		}
	}
	return o, nil
}

// rulesOf returns the rules that the values of a flag name.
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
			return nil, settings.Invalidf("--%s: %s", flag, UnknownRule(name))
		}
	}
	return out, nil
}

// UnknownRule explains why a name selects no lint rule.
func UnknownRule(name string) string {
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
	return fmt.Sprintf("there is no rule %q. To list the rules, run: kubectl mesh-audit lint --list%s", name, typo.Hint(name, names))
}
