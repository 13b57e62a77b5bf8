package plugin

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/advise/capacity"
	"github.com/mesh-audit/mesh-audit/internal/advise/history"
	"github.com/mesh-audit/mesh-audit/internal/advise/suggest"
	"github.com/mesh-audit/mesh-audit/internal/decide/gate"
	"github.com/mesh-audit/mesh-audit/internal/lib/userfile"
	"github.com/mesh-audit/mesh-audit/internal/load/input"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/report"
)

const capacityLong = `Check that istiod has enough memory now, during a rolling restart and after losing one pod.

The estimate depends on the number of proxies connected to each istiod pod and on the size of their
configuration. The report recommends ways to save memory, and lists conflicting scaling settings
with the Helm values that fix them. If the input has no istiod Deployment, the defaults of Istio's
Helm chart are assumed.

--what-if adds a scenario. It accepts comma-separated NAME=VALUE pairs:
  nodes                    A number, or a multiplier such as x3. All workloads grow with the nodes.
  connections, endpoints   Likewise, for the proxies or the pods alone. Each overrides nodes.
  replicas                 Likewise, for istiod's pods
  cpu-limit, memory-limit  A Kubernetes quantity for istiod, such as 2 or 4Gi

Exit codes:
  0  No result reaches the --fail-on level.
  1  A result reaches the --fail-on level. With --what-if, that scenario is checked.
  2  The command line or settings are invalid, or the input contains several environments.
  3  The analysis is incomplete, for example because an input could not be read.

To analyze a past incident, export the queries in docs/capacity-analysis.md from Prometheus (JSON)
or Grafana (CSV), and use --series NAME=FILE. NAME is connections, memory, memory-limit, cpu,
cpu-limit, throttled, throttled-percent, restarts or oom-killed. With --series, the cluster and
manifests are read only if you specify them.`

const capacityExample = `  # Check the current cluster
  kubectl mesh-audit capacity

  # Use the measured connections and memory of each istiod pod
  kubectl mesh-audit capacity --prometheus auto

  # Plan for three times the nodes
  kubectl mesh-audit capacity --what-if nodes=x3 --demo

  # Plan for three times the proxies and twice the endpoints on ten istiod pods
  kubectl mesh-audit capacity --what-if connections=x3,endpoints=x2,replicas=10 --demo

  # Try different resource limits
  kubectl mesh-audit capacity --what-if cpu-limit=2,memory-limit=4Gi --demo

  # Fail a CI job if istiod would run out of memory
  kubectl mesh-audit capacity -f manifests/ -R --fail-on will-not-fit

  # Check the cluster with a change applied, and compare the peak before and after
  kubectl mesh-audit capacity --on live -f sidecars.yaml

  # Analyze a past incident
  kubectl mesh-audit capacity --series connections=xds.csv,throttled=throttled.csv,cpu=cpu.csv`

// capacityFlags are what was typed.
type capacityFlags struct {
	input  inputFlags
	output string
	whatIf string
	all    bool
	failOn string

	server  prometheusFlags
	metrics []string
	series  seriesFlags

	calibration calibrationFlag
}

func newCapacityCommand(g *global) *cobra.Command {
	f := &capacityFlags{input: inputFlags{scaling: true}}
	cmd := &cobra.Command{
		Use:        "capacity",
		SuggestFor: []string{"size", "sizing", "memory", "istiod"},
		Short:      "Check that istiod has enough memory",
		Long:       capacityLong,
		Example:    capacityExample,
		Args:       knownCommand,
		RunE: func(cmd *cobra.Command, _ []string) error {
			whatIf, err := f.validate()
			if err != nil {
				return err
			}
			if len(f.series.files) > 0 {
				return f.history(cmd.Context(), g)
			}
			return f.run(cmd.Context(), g, whatIf)
		},
	}
	f.input.add(g, cmd, true)
	flags := cmd.Flags()
	addOutputFlag(cmd, &f.output, "json", "yaml", "markdown")
	flags.StringVar(&f.whatIf, "what-if", "",
		"Hypothetical load or istiod settings to evaluate, such as nodes=x3,replicas=10 (see above)")
	f.input.acceptsOnAlone = true
	flags.StringVar(&f.input.on, "on", "",
		"Analyze the -f and -k manifests as if they were applied to this mesh: a snapshot file, a directory, "+
			"or \"live\" for the cluster")
	flags.StringSliceVar(&f.metrics, "metrics", nil, "Files with metrics scraped from istiod's port 15014, one file per istiod pod")
	f.server.add(cmd, "istiod's connections and memory")
	f.series.add(g, cmd, history.Names, "Exported time series of a past incident, as FILE or NAME=FILE (see above)")
	f.calibration.add(cmd)
	flags.StringVar(&f.failOn, "fail-on", "never",
		"When to exit with code 1: tight (istiod might run out of memory), will-not-fit (istiod runs out of memory) or never")
	flags.BoolVar(&f.all, "all", false, "Show the recommendations and inputs even if every scenario fits, and every limitation")
	fixedCompletion(cmd, "fail-on", "tight", "will-not-fit", "never")
	_ = cmd.MarkFlagFilename("on")
	cmd.AddCommand(newSimulateCommand(g), newAlertsCommand(g), newFitCommand(g), newFairnessCommand(g))
	return cmd
}

func (f *capacityFlags) validate() (capacity.WhatIf, error) {
	if err := f.input.validate(); err != nil {
		return capacity.WhatIf{}, err
	}
	if _, known := leastVerdict[f.failOn]; !known {
		return capacity.WhatIf{}, usageError("--fail-on %q: use tight, will-not-fit or never", f.failOn)
	}
	whatIf, err := capacity.ParseWhatIf(f.whatIf)
	if err != nil {
		return capacity.WhatIf{}, usageError("--what-if: %w", err)
	}
	if len(f.series.files) > 0 && (f.whatIf != "" || len(f.metrics) > 0 || f.calibration != "" || f.failOn != "never") {
		return capacity.WhatIf{}, usageError("--series cannot be combined with --what-if, --metrics, --calibration or --fail-on")
	}
	if f.server.target != "" && len(f.series.files)+len(f.metrics) > 0 {
		return capacity.WhatIf{}, usageError("--prometheus cannot be combined with --metrics or --series")
	}
	return whatIf, nil
}

func (f *capacityFlags) run(ctx context.Context, g *global, whatIf capacity.WhatIf) error {
	scrapes, err := f.scrapes(g)
	if err != nil {
		return err
	}
	monitored, err := f.server.istiodPods(g)
	if err != nil {
		return err
	}
	calibration, err := f.calibration.read()
	if err != nil {
		return err
	}
	base, in, err := f.input.meshes(ctx, g)
	if err != nil {
		return err
	}
	g.warnOfRemoteProfile(in)
	whatIf, err = whatIf.For(in.Snapshot)
	if err != nil {
		return usageError("--what-if: %w", err)
	}
	bar := g.newProgress()
	question := capacity.Question{WhatIf: whatIf, Scrapes: scrapes, Monitored: monitored, Calibration: calibration}
	answer, err := f.estimate(ctx, base, in, question, bar)
	bar.done()
	if err != nil {
		return unreadError(err)
	}
	if len(scrapes) > 0 {
		if _, err := onlyIstiod(answer, "--metrics"); err != nil {
			return err
		}
	}
	answer.Gaps = append(gate.InvalidDocuments(in.Diagnostics), answer.Gaps...)
	if err := f.print(g, answer); err != nil {
		return unreadError(fmt.Errorf("cannot write the report: %w", err))
	}
	if err := unreadStatus(in, answer.Gaps); err != nil {
		return err
	}
	return f.status(g, answer)
}

// leastVerdict has the least verdict that each value of --fail-on is for.
var leastVerdict = map[string]result.Verdict{"tight": result.Tight, "will-not-fit": result.WillNotFit, "never": ""}

// status is the exit status by --fail-on.
func (f *capacityFlags) status(g *global, c *result.Capacity) error {
	least := leastVerdict[f.failOn]
	if least == "" {
		return nil
	}
	for i := range c.Istiods {
		switch v := c.Istiods[i].Verdict; {
		case v == least || v.Worse(least):
			return &exitError{status: ExitYes}
		case v == result.NothingToJudge:
			g.notef("--fail-on %s was not evaluated for istiod revision %s, "+
				"because the input has no proxies for that revision", f.failOn, c.Istiods[i].Revision)
		}
	}
	return nil
}

// scrapes reads the files of --metrics. One is empty where a pod did not answer.
func (f *capacityFlags) scrapes(g *global) ([]capacity.Scrape, error) {
	var out []capacity.Scrape
	for n, file := range f.metrics {
		if slices.Contains(f.metrics[:n], file) {
			return nil, usageError("--metrics: %s is specified twice", file)
		}
		text, err := userfile.Read(file, userfile.Data)
		if err != nil {
			return nil, usageError("--metrics: %w", err)
		}
		if len(text) == 0 {
			g.notef("--metrics: file %s is empty, so that istiod pod's metrics are not used", file)
			continue
		}
		s, err := capacity.ParseScrape(file, text)
		if err != nil {
			return nil, usageError("--metrics: %w", err)
		}
		out = append(out, s)
	}
	if len(out) == 0 && len(f.metrics) > 0 {
		return nil, usageError("--metrics: all files are empty")
	}
	return out, nil
}

// unreadStatus is the exit status for an answer to which something is missing.
func unreadStatus(in *input.Mesh, gaps []result.Gap) error {
	return exitFor(gate.Mesh(false, in.Diagnostics, gaps))
}

// onlyIstiod is the one that the files of a flag are of.
func onlyIstiod(c *result.Capacity, flag string) (*result.Istiod, error) {
	if len(c.Istiods) != 1 {
		return nil, usageError("%s applies to one istiod revision, but the mesh has %d: choose one with --revision", flag, len(c.Istiods))
	}
	return &c.Istiods[0], nil
}

// capacity estimates the mesh that is meant as it is, without what would help.
func (f *inputFlags) capacity(ctx context.Context, g *global, q capacity.Question) (*result.Capacity, *input.Mesh, error) {
	in, err := f.predict(ctx, g, &q)
	if err != nil {
		return nil, nil, err
	}
	return capacity.Estimate(q), in, nil
}

func (g *global) warnOfRemoteProfile(in *input.Mesh) {
	if s := in.Snapshot; s.Membership().Role == snapshot.RoleRemote && len(s.Remotes) == 0 {
		g.notef("warning: this cluster has the remote profile and runs no istiod, so the estimate omits the primary cluster's " +
			"proxies and istiod settings. Run capacity on the primary cluster, and add this cluster with --remote.")
	}
}

// predict reads the mesh, and adds it and its predicted configuration to the question.
func (f *inputFlags) predict(ctx context.Context, g *global, q *capacity.Question) (*input.Mesh, error) {
	in, err := f.mesh(ctx, g)
	if err != nil {
		return nil, err
	}
	g.warnOfRemoteProfile(in)
	bar := g.newProgress()
	err = addSizes(q, in, bar)
	bar.done()
	if err != nil {
		return nil, unreadError(err)
	}
	return in, nil
}

func addSizes(q *capacity.Question, in *input.Mesh, bar *progress) error {
	now, err := audit.Run(in.Snapshot, audit.Options{Brief: true, Sizes: true, Progress: bar.proxies("computing configuration")})
	if err != nil {
		return err
	}
	now.Diagnostics = in.Diagnostics
	q.Snapshot, q.Audit = in.Snapshot, now
	return nil
}

// estimate omits the recommendations unless the report shows them, because they cost several predictions for each cluster.
// base is the mesh without the manifests that --on applies. It can be nil.
func (f *capacityFlags) estimate(
	ctx context.Context, base, in *input.Mesh, q capacity.Question, bar *progress,
) (*result.Capacity, error) {
	if base != nil {
		unchanged := *base.Snapshot
		unchanged.Overrides = in.Snapshot.Overrides // as in scope, flags such as --set-env describe the mesh, not the change
		base.Snapshot = &unchanged
		q.Before = &capacity.Question{}
		if err := addSizes(q.Before, base, bar); err != nil {
			return nil, err
		}
	}
	if mayBeBrief := f.output == "" && !f.all; mayBeBrief {
		err := addSizes(&q, in, bar)
		if err != nil {
			return nil, err
		}
		answer := capacity.Estimate(q)
		if !report.ShowsRecommendations(answer) {
			return answer, nil
		}
	}
	return estimateSavings(ctx, in, q, bar.proxies("measuring possible savings"))
}

// estimateSavings audits the mesh as it is, and with each change that suggest proposes.
func estimateSavings(
	ctx context.Context, in *input.Mesh, q capacity.Question, progress func(done, total int),
) (*result.Capacity, error) {
	options := audit.Options{
		Brief: true, Sizes: true, Costs: true, Parts: true, SharedRoutes: true, Digests: true, Messages: true, Progress: progress,
	}
	computed, err := audit.Compute(in.Snapshot, options)
	if err != nil {
		return nil, err
	}
	now := computed.Audit
	now.Diagnostics = in.Diagnostics
	q.Snapshot, q.Audit = in.Snapshot, now
	recommended, err := suggest.Recommendations(ctx, computed)
	if err != nil {
		return nil, err
	}
	q.Others = append(q.Others, recommended...)
	return capacity.Estimate(q), nil
}

func (f *capacityFlags) print(g *global, c *result.Capacity) error {
	c.Context = g.context
	c.Simulated = g.header.Simulated()
	out := g.streams.Out
	switch f.output {
	case "json":
		return report.DocumentJSON(out, c)
	case "yaml":
		return report.DocumentYAML(out, c)
	case "markdown":
		return report.CapacityMarkdown(out, c)
	}
	return report.Capacity(out, c, g.textOptions(f.all))
}
