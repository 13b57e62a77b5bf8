package plugin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/mesh-audit/mesh-audit/audit"
	"github.com/mesh-audit/mesh-audit/audit/explain"
	"github.com/mesh-audit/mesh-audit/audit/input"
	"github.com/mesh-audit/mesh-audit/audit/lint"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/audit/traffic"
	"github.com/mesh-audit/mesh-audit/internal/analyze/change"
	"github.com/mesh-audit/mesh-audit/internal/decide/accept"
	"github.com/mesh-audit/mesh-audit/internal/decide/gate"
	"github.com/mesh-audit/mesh-audit/internal/shared/background"
	"github.com/mesh-audit/mesh-audit/report"
)

const diffLong = `Show what a change breaks, and how it changes the configuration of each proxy.

diff compares the mesh before the change (base) with the mesh after it (head). By default, base is
the current cluster, and head is the cluster with the -f and -k manifests applied. Base and head can
each also be a directory, file, snapshot, saved scope report or Git revision. Write git:REV if a path
has the same name as the revision. With a Git revision as base, -f and -k select paths in the
repository and head defaults to the working tree. Use --base A...B to compare from the merge base.

The report starts with the requests whose outcome changes, and the resources that cause it. It then
lists new lint findings, proxy configuration changes, a safe apply order and the push cost.

Conditions for --fail-on:
  lost          A request starts to fail, Envoy rejects an update, or a workload loses its proxy.
  rerouted      A request is routed to a different service.
  admitted      A request that a policy denied is now allowed.
  finding       There is a new lint error or warning.
  unsafe-order  Every apply order drops traffic temporarily.
  gained        Proxy configuration is added.
  changed       Proxy configuration is modified or moved.
  bytes>10%     The configuration of any proxy grows by more than this percentage, or a size such as 200KiB.
  memory>10%    The start-up memory of any proxy grows by more than this percentage, or a size such as 20MiB.
  istiod>5%     The total configuration of all proxies grows by more than this percentage or size.
  any           There is any difference.
  never         Never matches. Use it to report differences without failing.

With --traffic, the lost condition applies only to observed traffic. The file can be a Prometheus
query result, a Kiali graph, access logs (kubectl logs --prefix) or NAMESPACE,WORKLOAD,HOST lines.
If it has methods and paths, diff checks those requests.

To pass a change that is meant to break requests, run diff with --accept REASON and commit the file that
it writes to the --accepted directory. A file counts only in the comparison that adds or edits it.

Exit codes:
  0  There is no difference, or no --fail-on condition matches.
  1  A --fail-on condition matches. Without --fail-on, there is a difference.
  2  The command line or settings are invalid, or the input contains several environments.
  3  The analysis is incomplete: an input could not be read, or a change is not modeled.`

const diffExample = `  # Preview the effect of applying manifests to the current cluster
  kubectl mesh-audit diff -f manifests/

  # Compare the working tree with main, using a snapshot for the rest of the mesh
  kubectl mesh-audit diff --base origin/main...HEAD -f manifests/ -R --on mesh.snap

  # Accept the failures that your branch causes on purpose
  kubectl mesh-audit diff --base origin/main...HEAD -f manifests/ -R --accepted .mesh-audit/accepted --accept 'Retire the cart service'

  # Check a Helm chart that is installed in namespace shop, including its effect on other namespaces
  kubectl mesh-audit diff --base origin/main...HEAD -f charts/shop -n shop -A --fail-on lost

  # See what breaks if a Service is deleted
  kubectl mesh-audit diff --delete svc/shop/cart --demo

  # Show every change for one workload
  kubectl mesh-audit diff shop/checkout --delete svc/shop/cart --all --demo

  # Preview an Istio upgrade
  kubectl mesh-audit diff --head-istio-version 1.32.0 --demo

  # Compare two directories, and fail on broken requests or 10% growth
  kubectl mesh-audit diff main/ branch/ --fail-on 'lost,bytes>10%'

  # Compare sizes with a saved report (requests are not traced)
  kubectl mesh-audit scope -f main/ -o json --details > main.json
  kubectl mesh-audit diff main.json branch/ --fail-on 'bytes>10%'

  # Write a pull request comment
  kubectl mesh-audit diff main/ branch/ -o markdown`

// diffFlags are what was typed.
type diffFlags struct {
	sides         sideFlags
	output        string
	selector      string
	xdsType       string
	show          string
	all           bool
	allNamespaces bool
	failOn        []string
	traffic       []string
	lint          ruleFlags
	accept        acceptFlags
	envoy         envoyFlag
}

// diffOptions are what a run needs.
type diffOptions struct {
	diffFlags
	selection selection
	gates     []gate.Condition
	seen      *traffic.Seen // nil: no traffic is known
	rules     lint.Options
	accepted  []*accept.File
}

func newDiffCommand(g *global) *cobra.Command {
	f := &diffFlags{}
	cmd := &cobra.Command{
		Use:               "diff [BASE HEAD] [PROXY]",
		SuggestFor:        []string{"compare"},
		Short:             "Show what a change breaks before you apply it",
		Long:              diffLong,
		Example:           diffExample,
		ValidArgsFunction: completeSides(g, &f.sides),
		Args:              cobra.MaximumNArgs(3),
		RunE: func(cmd *cobra.Command, args []string) error {
			f.accept.recordCommand(cmd)
			args, err := f.sides.take(args)
			if err != nil {
				return err
			}
			if err := f.settings(cmd, g); err != nil {
				return err
			}
			o, err := f.toOptions(g, args)
			if err != nil {
				return err
			}
			return o.run(cmd.Context(), g)
		},
	}
	f.sides.add(cmd)
	flags := cmd.Flags()
	addOutputFlag(cmd, &f.output, "json", "yaml", "markdown", "sarif", "github", "html")
	flags.StringVarP(&f.selector, "selector", "l", "",
		"Report only on pods with these labels. With --prune, this flag selects the resources to prune instead")
	flags.StringVar(&f.xdsType, "type", "", "Show only changes of this type: "+xdsTypes)
	flags.BoolVar(&f.all, "all", false, "Show every change instead of a summary")
	flags.StringVar(&f.show, "show", "summary", "Level of detail: summary, or all (the same as --all)")
	flags.BoolVarP(&f.allNamespaces, "all-namespaces", "A", false,
		"Compare the proxies of all namespaces, even if -n is specified")
	flags.StringArrayVar(&f.failOn, "fail-on", nil, "Exit with code 1 only for these comma-separated conditions (see above)")
	flags.StringArrayVar(&f.traffic, "traffic", nil,
		"File with observed traffic (repeatable). Limits \"--fail-on lost\" to the hosts that each client uses")
	f.lint.add(cmd, "lint-")
	f.accept.add(cmd)
	f.envoy.add(cmd)
	_ = cmd.MarkFlagFilename("traffic", "json", "csv", "log")
	fixedCompletion(cmd, "type", "listeners", "routes", "clusters", "endpoints", "names", "extensions", "workloads", "authorizations")
	fixedCompletion(cmd, "show", "summary", "all")
	fixedCompletion(cmd, "fail-on", "lost", "rerouted", "admitted", "gained", "changed", "any", "unsafe-order",
		"finding", "never", "bytes>10%", "bytes>200KiB", "memory>10%", "istiod>5%")
	return cmd
}

func (f *diffFlags) toOptions(g *global, args []string) (*diffOptions, error) {
	o := &diffOptions{diffFlags: *f}
	err := f.sides.validate(f.selector)
	if err != nil {
		return nil, err
	}
	if o.xdsType, err = xdsTypeOf(f.xdsType); err != nil {
		return nil, err
	}
	if f.show != "summary" && f.show != "all" {
		return nil, usageError("--show %q: use summary or all", f.show)
	}
	if o.gates, err = parseConditions(f.failOn); err != nil {
		return nil, err
	}
	if o.seen, err = traffic.ReadFiles(f.traffic); err != nil {
		return nil, usageError("--traffic %w", err)
	}
	if o.rules, err = f.lint.toOptions(); err != nil {
		return nil, err
	}
	o.rules.Traffic = o.seen
	selector := f.selector
	if f.sides.prune {
		selector = "" // of what is deleted
	}
	selected, err := selectionOf(g, args, selector, f.allNamespaces)
	o.selection = selected
	return o, err
}

// parseConditions parses the values of --fail-on, each of which may be a comma-separated list.
func parseConditions(values []string) (conditions []gate.Condition, err error) {
	for _, value := range values {
		for text := range strings.SplitSeq(value, ",") {
			condition, err := gate.Parse(strings.TrimSpace(text))
			if err != nil {
				return nil, usageError("--fail-on %q: %w%s", text, err, didYouMean(text, gate.Names()))
			}
			conditions = append(conditions, condition)
		}
	}
	return conditions, nil
}

func (o *diffOptions) run(ctx context.Context, g *global) error {
	if o.output == "sarif" || o.output == "github" {
		o.sides.Places = input.NewPlaces(ctx)
	}
	o.sides.Traffic = o.seen
	if err := o.loadAccepted(ctx); err != nil {
		return err
	}
	base, head, err := o.sides.read(ctx, g)
	if err != nil {
		return err
	}
	if err := o.selection.resolve(base, head); err != nil {
		return err
	}
	defer tuneCollector(head.Snapshot)()
	if o.accept.reason != "" {
		return o.writeAccepted(ctx, g, base, head)
	}
	d, err := o.analyze(ctx, g, base, head)
	if err == nil {
		err = o.checkOtherNamespaces(ctx, g, base, head, d)
	}
	if err == nil {
		err = o.checkAssumptions(ctx, g, d)
	}
	if err != nil {
		return err
	}
	d.Warnings = slices.Concat(o.sides.settingsWarnings, o.sides.Warnings(), d.Warnings)
	outcome := gate.Diff(d, o.gates)
	result.RenameCluster("", cmp.Or(d.Head.Mesh.LocalCluster(), d.Base.Mesh.LocalCluster()), d)
	var exit *exitError
	if err := o.print(g, d, head); errors.As(err, &exit) {
		return err
	} else if err != nil {
		return unreadError(fmt.Errorf("cannot write the report: %w", err))
	}
	g.noteGates(d.Gates)
	return exitFor(outcome)
}

// analyze compares the selected proxies of two meshes.
func (o *diffOptions) analyze(ctx context.Context, g *global, base, head *input.Mesh) (*result.Diff, error) {
	before, after, err := o.audits(g, base, head)
	if err != nil {
		return nil, err
	}
	filter := o.filter()
	if filter != "" && len(before.Audit.Proxies)+len(after.Audit.Proxies) == 0 {
		return nil, usageError("no proxy in %s or %s matches %s. To compare the proxies of all namespaces, add -A",
			base.Label, head.Label, filter)
	}
	if o.rules.Validator, err = o.envoy.open(ctx); err != nil {
		return nil, err
	}
	addFindings := o.startLint(before, after, filter != "")
	d, err := o.compare(ctx, g, before.Side, after.Side)
	if err != nil {
		return nil, unreadError(err)
	}
	d.Filter = filter
	addFindings(d)
	if err := o.envoy.finish(g, &d.Gaps); err != nil {
		return nil, err
	}
	if o.seen != nil {
		d.Gaps = append(d.Gaps, o.seen.Gaps(d)...)
	}
	o.applyAccepted(ctx, d)
	return d, nil
}

// compare runs the analysis and shows its progress.
func (o *diffOptions) compare(ctx context.Context, g *global, base, head change.Side) (*result.Diff, error) {
	if o.seen != nil && base.Mesh != nil && head.Mesh != nil {
		o.seen.Attribute(base.Mesh, head.Mesh)
		for _, warning := range o.seen.Warnings() {
			if !g.quiet {
				g.once("warning: --traffic: " + report.Clean(warning))
			}
		}
	}
	bar := g.newProgress()
	defer bar.done()
	progress := func(stage string, done, total int) {
		if total == 0 {
			bar.printf("%s: step %d", stage, done)
		} else {
			bar.printf("%s: %d of %d destinations checked", stage, done, total)
		}
	}
	options := change.Options{Select: o.selection.Selection, Traffic: o.seen, Validator: o.rules.Validator, Progress: progress}
	options.Explain = func(calls []result.CallChange) []result.Gap { return explain.Failures(head.Mesh, head.Audit, calls) }
	d, err := change.Diff(ctx, base, head, options)
	if err == nil && gate.NeedsVerifiedOrder(o.gates) {
		err = change.VerifyOrder(ctx, base, head, d, options)
	}
	return d, err
}

// diffSide is one of the two meshes.
type diffSide struct {
	change.Side
	computed *audit.Computation // nil: it is a saved report
}

// audits answers for both sides; a saved report has no mesh.
func (o *diffOptions) audits(g *global, base, head *input.Mesh) (before, after diffSide, err error) {
	options := func(p progressFunc) audit.Options {
		return audit.Options{Select: o.selection.Selection, WithZtunnels: true, Details: true, Messages: true, Watch: lint.Watched, Progress: p}
	}
	side := func(m *input.Mesh, run func(progressFunc) (*audit.Computation, error)) (diffSide, error) {
		if m.Report != nil {
			saved, err := o.reported(m)
			return diffSide{Side: change.Side{Audit: saved, Label: m.Label}}, err
		}
		computed, err := compute(g, m, run)
		if err != nil {
			return diffSide{}, err
		}
		computed.Audit.Diagnostics, computed.Audit.Templates = m.Diagnostics, m.Templates
		return diffSide{change.SideOf(computed, m.Label), computed}, nil
	}
	var headMesh func() *audit.Mesh
	if base.Report == nil && head.Report == nil {
		headMesh = background.Start(func() *audit.Mesh { return audit.Open(head.Snapshot) })
	}
	before, err = side(base, func(p progressFunc) (*audit.Computation, error) {
		baseOptions := options(p)
		if headMesh != nil {
			baseOptions.Head = head.Snapshot
		}
		return audit.Compute(base.Snapshot, baseOptions)
	})
	if err != nil {
		return before, after, err
	}
	after, err = side(head, func(p progressFunc) (*audit.Computation, error) {
		if before.computed != nil {
			return before.computed.ChangeTo(headMesh(), p)
		}
		return audit.Compute(head.Snapshot, options(p))
	})
	return before, after, err
}

type progressFunc = func(done, total int)

// compute shows the progress of computing a side.
func compute(g *global, s *input.Mesh, run func(progressFunc) (*audit.Computation, error)) (*audit.Computation, error) {
	bar := g.newProgress()
	defer bar.done()
	out, err := run(func(done, total int) { bar.printf("computing %s: %d of %d proxies", s.Label, done, total) })
	if err != nil {
		return out, unreadError(err)
	}
	return out, nil
}

// reported is the answer of a saved report.
func (o *diffOptions) reported(s *input.Mesh) (*result.Audit, error) {
	if o.selection.Labels != nil {
		return nil, usageError("-l cannot be used with %s, because a saved report does not include pod labels", s.Label)
	}
	return o.selection.Narrow(s.Report), nil
}

func (o *diffOptions) print(g *global, d *result.Diff, head *input.Mesh) error {
	out := g.streams.Out
	annotated := func(s result.Source, gone bool) result.Source { return o.sides.Places.Annotated(s, gone, head) }
	d = report.OnlyType(d, o.xdsType)
	switch o.output {
	case "json":
		return report.DocumentJSON(out, d)
	case "yaml":
		return report.DocumentYAML(out, d)
	case "html":
		return report.DiffHTML(out, d, o.sides.input.describeFilters(strings.Fields(o.selection.asked)...))
	case "markdown":
		return report.DiffMarkdown(out, d)
	case "sarif":
		return report.DiffSARIF(out, d, version(), annotated)
	case "github":
		return report.DiffGitHub(out, d, annotated)
	}
	return report.Diff(out, d, report.DiffOptions{All: o.all || o.show == "all", Color: g.colored(), Width: g.width()})
}
