package plugin

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/spf13/cobra"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/lint"
	"github.com/mesh-audit/mesh-audit/internal/decide/gate"
	"github.com/mesh-audit/mesh-audit/internal/decide/verdict"
	"github.com/mesh-audit/mesh-audit/internal/lib/shell"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/lib/userfile"
	"github.com/mesh-audit/mesh-audit/internal/load/input"
	"github.com/mesh-audit/mesh-audit/internal/load/settings"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/internal/resource/livecluster"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/report"
)

const lintLong = `Find problems in the mesh and suggest fixes.

The rules check the configuration that proxies receive, and trace requests through it. A check that
depends on resources outside the input is listed as inconclusive. The text shows the first three
findings of each rule. On a cluster, -n reports only the findings in that namespace.

Rules:
  MA1xxx  Requests fail.
  MA2xxx  Configuration has no effect.
  MA3xxx  Traffic or configuration reaches an unintended destination.
  MA4xxx  Proxy configuration is larger than necessary.
  MA5xxx  istiod's scaling settings conflict. The capacity command reports these.

Specify a rule's ID or name to read its documentation. With -f, -k or --demo, only that rule is run.

To suppress a finding, annotate the resource:
  mesh-audit/ignore: "MA1003: REASON"

Exit codes:
  0  No finding reaches the --fail-on severity.
  1  At least one finding reaches the --fail-on severity.
  2  The command line or settings are invalid, or the input contains several environments.
  3  The analysis is incomplete, for example because an input could not be read.`

const lintExample = `  # Check the current cluster
  kubectl mesh-audit lint

  # Check a repository
  kubectl mesh-audit lint -f manifests/ -R

  # Report only the findings in one namespace
  kubectl mesh-audit lint --filter-namespace billing --demo

  # Read about a rule
  kubectl mesh-audit lint MA1004

  # Report only the findings that are not in a saved report
  kubectl mesh-audit lint -f manifests/ -R --baseline before.json

  # Fail on warnings too, and skip one rule
  kubectl mesh-audit lint --fail-on warning --skip MA1006 --demo`

// lintFlags are what was typed.
type lintFlags struct {
	input      inputFlags
	output     string
	failOn     string
	rules      ruleFlags
	baseline   string
	selector   string
	namespaces []string
	traffic    trafficFlags
	all        bool
	list       bool
	envoy      envoyFlag
}

func newLintCommand(g *global) *cobra.Command {
	f := &lintFlags{}
	cmd := &cobra.Command{
		Use:               "lint [RULE]",
		SuggestFor:        []string{"analyze", "check", "validate", "findings"},
		Short:             "Find problems in the mesh and suggest fixes",
		Long:              lintLong,
		Example:           lintExample,
		ValidArgsFunction: completeRules,
		RunE: func(cmd *cobra.Command, args []string) error {
			if f.list {
				return listRules(g, f.output)
			}
			if len(args) > 0 && lint.Lookup(args[0]) == nil {
				return g.rejectArguments(usageError("%s", unknownRule(args[0])), args)
			}
			if len(args) > 0 && !f.input.Files() && f.input.Demo == "" {
				return explainRule(g, args)
			}
			f.rules.rules = append(f.rules.rules, args...) // of the input that is given
			o, err := f.toOptions(g)
			if err != nil {
				return err
			}
			return f.run(cmd.Context(), g, o)
		},
	}
	f.input.add(g, cmd, true)
	f.input.describeNeeds = func(r *settings.Request) {
		r.NoDefaultEnvironment = cmd.Flags().NArg() > 0 // the command describes a rule
		r.NoSavedTraffic = f.traffic.specified()
	}
	f.input.addOn(cmd)
	flags := cmd.Flags()
	addOutputFlag(cmd, &f.output, "json", "yaml", "markdown", "sarif", "junit", "github", "html")
	flags.StringVar(&f.failOn, "fail-on", string(result.SeverityError),
		"Lowest severity that causes exit code 1: error, warning, info or never")
	f.rules.add(cmd, "")
	f.envoy.add(cmd)
	flags.StringVarP(&f.selector, "selector", "l", "", "Report only findings that affect proxies with these pod labels")
	flags.StringSliceVar(&f.namespaces, "filter-namespace", nil, "Report only findings on resources in these namespaces (on a cluster, "+
		"-n does the same)")
	flags.BoolVar(&f.list, "list", false, "List the rules and exit")
	flags.StringVar(&f.baseline, "baseline", "", "Hide the findings that are in this report, saved earlier with lint -o json")
	f.traffic.add(cmd, "File with observed traffic (repeatable). "+
		"lint checks that each Sidecar imports the hosts that its workloads use")
	_ = cmd.MarkFlagFilename("baseline", "json")
	flags.BoolVar(&f.all, "all", false, "List every finding, limitation and inconclusive check instead of the first few")
	fixedCompletion(cmd, "fail-on", "error", "warning", "info", "never")
	return cmd
}

func explainRule(g *global, args []string) error {
	if len(args) > 1 {
		return usageError("lint accepts at most one rule, got %d arguments. To specify files, use -f", len(args))
	}
	_, err := fmt.Fprint(g.streams.Out, lint.Lookup(args[0]).PageText())
	return err
}

func (f *lintFlags) toOptions(g *global) (o lint.Options, err error) {
	if err := f.input.validate(); err != nil {
		return o, err
	}
	if f.failOn != "never" && !slices.Contains(result.Severities, result.Severity(f.failOn)) {
		return o, usageError("--fail-on %q: use error, warning, info or never", f.failOn)
	}
	if o, err = f.rules.toOptions(); err != nil {
		return o, err
	}
	f.traffic.withActivity = true
	o.Traffic, err = f.traffic.read(g)
	if err != nil {
		return o, err
	}
	if f.baseline != "" {
		if o.Known, err = readBaseline(f.baseline); err != nil {
			return o, err
		}
	}
	return o, nil
}

// readBaseline reads a report of before.
func readBaseline(name string) (*result.Lint, error) {
	text, err := userfile.Read(name, userfile.Data)
	if err != nil {
		return nil, unreadError(fmt.Errorf("--baseline: %w", err))
	}
	l := &result.Lint{}
	err = json.Unmarshal(text, l)
	var syntax *json.SyntaxError
	var mismatch *json.UnmarshalTypeError
	lineAt := func(offset int64) int { return 1 + bytes.Count(text[:max(offset-1, 0)], []byte("\n")) }
	switch {
	case errors.As(err, &syntax):
		return nil, usageError("--baseline %s is not a lint report: line %d is not valid JSON (%v). "+
			"Correct the line, or create a report with lint -o json", name, lineAt(syntax.Offset), err)
	case errors.As(err, &mismatch) && l.Kind == result.KindLintReport:
		return nil, usageError("--baseline %s is not a lint report: field %s on line %d has the wrong type (%s). "+
			"Correct the line, or create a report with lint -o json", name, mismatch.Field, lineAt(mismatch.Offset), mismatch.Value)
	case err != nil || l.Kind != result.KindLintReport:
		return nil, usageError("--baseline %s is not a lint report. Create one with lint -o json", name)
	}
	return l, nil
}

// filter rejects a filter that matches nothing in the mesh, because a typo would hide every finding.
func (f *lintFlags) filter(g *global, snap *snapshot.Snapshot) (lint.Filter, error) {
	selected, err := selectionOf(g, nil, f.selector, true)
	if err != nil {
		return lint.Filter{}, err
	}
	if selected.Labels != nil && len(audit.Proxies(snap, selected.Selection)) == 0 {
		return lint.Filter{}, usageError("-l %q matches no proxy", f.selector)
	}
	var known []string
	for _, cluster := range snap.Clusters() {
		for i := range cluster.Namespaces {
			known = append(known, cluster.Namespaces[i].Name)
		}
	}
	flag, namespaces := "--filter-namespace", f.namespaces
	// With files, -n is the namespace of the manifests that have none.
	if onCluster := g.context != "" && !f.input.Files(); onCluster && len(namespaces) == 0 {
		flag, namespaces = "-n", strings.Fields(g.selectedNamespace())
	}
	for _, name := range namespaces {
		if !slices.Contains(known, name) && !livecluster.IsUnread(snap.Gaps, "Namespace") {
			return lint.Filter{}, usageError("%s: the mesh has no namespace %q%s", flag, name, didYouMean(name, known))
		}
	}
	return lint.Filter{Namespaces: namespaces, Labels: selected.Labels}, nil
}

func (f *lintFlags) run(ctx context.Context, g *global, o lint.Options) error {
	f.input.Idle = input.IdleAll
	in, err := f.input.mesh(ctx, g)
	if err != nil {
		return err
	}
	if o.Filter, err = f.filter(g, in.Snapshot); err != nil {
		return err
	}
	o.Assumed = in.WithAssumedServers()
	if o.Validator, err = f.envoy.open(ctx); err != nil {
		return err
	}
	bar := g.newProgress()
	o.Progress = bar.proxies("running lint rules")
	result.RenameCluster(audit.LocalCluster(in.Snapshot), "", o.Known)
	if (f.output == "" || f.output == "text") && !f.all {
		o.FixesPerRule = textui.FindingsPerRule
	}
	answer, err := verdict.Lint(ctx, in.Snapshot, o)
	bar.done()
	if err != nil {
		return unreadError(err)
	}
	if err := f.envoy.finish(g, &answer.Gaps); err != nil {
		return err
	}
	answer.Diagnostics = in.Diagnostics
	for _, finding := range answer.Findings {
		for i, command := range finding.Commands {
			finding.Commands[i] = g.withConnection(command)
		}
	}
	if len(answer.LimitedRules) > 0 {
		answer.LimitedRulesCommand = f.commandFor(answer.LimitedRules)
	}
	gate.NoteTemplates(answer, in.Templates)
	result.RenameCluster("", localCluster(in.Snapshot), answer)
	for _, gap := range answer.Gaps {
		if f.output != "" {
			sayGap(g, gap)
		}
	}
	if err := f.print(ctx, g, answer, in); err != nil {
		return unreadError(fmt.Errorf("cannot write the report: %w", err))
	}
	return exitFor(gate.Lint(answer, result.Severity(f.failOn)))
}

// commandFor returns the command that runs some rules on the same input.
func (f *lintFlags) commandFor(rules []string) string {
	sources := flagArguments(f.input.flags, func(name string) bool { return name == "envoy" || strings.HasPrefix(name, "prometheus") })
	command := shell.Join(append([]string{"kubectl", "mesh-audit", "lint", "--rule", strings.Join(rules, ",")}, sources...)...)
	return strings.TrimSpace(command + " " + inputArguments(f.input.flags))
}

func (f *lintFlags) print(ctx context.Context, g *global, l *result.Lint, in *input.Mesh) error {
	l.Context = g.context
	l.Simulated = g.header.Simulated()
	root := sync.OnceValue(func() *input.Places { return input.NewPlaces(ctx) }) // starts Git, which most formats do not need
	places := func(s result.Source, _ bool) result.Source { return root().In(in, s) }
	switch f.output {
	case "json":
		return report.DocumentJSON(g.streams.Out, l)
	case "yaml":
		return report.DocumentYAML(g.streams.Out, l)
	case "html":
		return report.LintHTML(g.streams.Out, l, f.input.describe(g, f.input.flags.Args()...))
	case "markdown":
		return report.LintMarkdown(g.streams.Out, l)
	case "sarif":
		return report.LintSARIF(g.streams.Out, l, version(), places)
	case "junit":
		return report.LintJUnit(g.streams.Out, l)
	case "github":
		return report.LintGitHub(g.streams.Out, l, places)
	}
	return report.Lint(g.streams.Out, l, g.textOptions(f.all))
}
