package plugin

import (
	"context"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/decide/verdict"
	"github.com/mesh-audit/mesh-audit/internal/lib/shell"
	"github.com/mesh-audit/mesh-audit/internal/load/input"
	"github.com/mesh-audit/mesh-audit/internal/load/settings"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/report"
)

// request returns the flags that the settings of each environment complete.
func (f *diffFlags) request(ctx context.Context, g *global) (settings.Request, error) {
	r, err := f.sides.input.request(g)
	if err != nil {
		return r, err
	}
	f.sides.input.bind(g)
	r.Values = settings.Values{
		Sides: *f.sides.Sides, FailOn: f.failOn, AcceptedDir: f.accept.dir,
		LintSkip: f.lint.skip, LintSeverity: f.lint.severities, LintBudget: f.lint.budget,
	}
	r.FromBase = f.sides.settingsFrom == "base"
	r.FromMergeBase = f.accept.reason != "" || f.output == "patch"
	r.TrafficFiles = f.traffic.files
	r.NoSavedTraffic = f.traffic.specified()
	if f.output == "sarif" || f.output == "github" || f.reportDir != "" {
		r.Sides.Places = input.NewPlaces(ctx)
	}
	r.Sides.Traffic, err = f.traffic.readFlags(g)
	f.traffic.expire(r.Sides.Traffic)
	return r, err
}

// planOptions returns the flags that are the same for every environment, and connects the checks to the terminal and the cluster.
func (f *diffFlags) planOptions(ctx context.Context, g *global, args []string) (verdict.PlanOptions, error) {
	selector := f.selector
	if f.sides.prune {
		selector = "" // it selects the resources to delete
	}
	selected, err := selectionOf(g, args, selector, f.allNamespaces)
	return verdict.PlanOptions{
		Select: selected.Selection, Filter: f.filter(g, &selected), LintRules: f.lint.rules, Reason: f.accept.reason,
		ByNamespace:      selected.Namespace != "" && !selected.narrowed() && selected.Labels == nil,
		ContextNamespace: g.applyNamespace,
		IsJob:            f.reportDir != "",
		Connect: func(options *input.Options) {
			own := f.sides.input
			own.Options = options
			own.connect(g)
		},
		Resolve: func(base, head *input.Mesh) (audit.Selection, error) {
			g.noteUnreadConfigMaps(base.Snapshot)
			own := selected
			err := own.resolve(base, head)
			return own.Selection, err
		},
		Around: func(head *input.Mesh, o verdict.Options, analyze verdict.Analysis) (*result.Diff, error) {
			if err := g.requireIstio(head.Snapshot); err != nil {
				return nil, err
			}
			return f.analyze(ctx, g, o, analyze)
		},
		Warn: func(text string) {
			if !g.quiet {
				g.once("warning: " + report.Clean(text))
			}
		},
	}, err
}

// analyze runs an analysis with a progress display and with --envoy.
func (f *diffFlags) analyze(ctx context.Context, g *global, o verdict.Options, run verdict.Analysis) (*result.Diff, error) {
	validator, err := f.envoy.open(ctx)
	if err != nil {
		return nil, settings.Invalidf("%w", err)
	}
	bar := g.newProgress()
	o.Validator = validator
	o.ShortReport = f.output == "" && f.reportDir == "" && !f.all && f.show != "all"
	o.Progressf = bar.printf
	d, err := run(o)
	bar.done()
	if err != nil {
		return nil, err
	}
	if f.traffic.ageWarning != "" && len(d.Calls) > 0 { // otherwise, the data decides nothing
		d.Warnings = append(d.Warnings, result.Warning{Text: f.traffic.ageWarning})
	}
	return d, f.envoy.finish(g, &d.Gaps)
}

// filter returns the arguments that select proxies, or "" if all proxies are compared.
func (f *diffFlags) filter(g *global, selected *selection) string {
	var args []string
	if selected.narrowed() {
		args = append(args, selected.asked)
	}
	if g.namespace() != "" && !f.allNamespaces {
		args = append(args, "-n", g.namespace())
	}
	if selected.Labels != nil {
		args = append(args, "-l", f.selector)
	}
	return shell.Join(args...)
}
