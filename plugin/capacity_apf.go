package plugin

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/advise/fairness"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/report"
)

const fairnessLong = `Show how Kubernetes API Priority and Fairness (APF) treats requests from istiod and from you.

The report shows each priority level, its seats (concurrent requests) and the other clients that
share it. It also estimates the load of the list requests that istiod sends at startup.

FlowSchemas and PriorityLevelConfigurations are read from the cluster or from -f. If the input has
none, the Kubernetes defaults are assumed. For --server-seats, add the API server's
--max-requests-inflight and --max-mutating-requests-inflight.

-o yaml prints manifests that give istiod a dedicated priority level. Add --isolate me to generate
them for your own user instead. -o json prints the full report.`

const fairnessExample = `  # Show which clients compete with istiod for the API server
  kubectl mesh-audit capacity apf --demo

  # Preview a dedicated priority level for istiod
  kubectl mesh-audit capacity apf -o yaml | kubectl diff -f -

  # Analyze a snapshot with the cluster's FlowSchemas
  kubectl get flowschemas,prioritylevelconfigurations -o yaml > apf.yaml
  kubectl mesh-audit capacity apf -f mesh.snap -f apf.yaml`

// fairnessFlags are what was typed.
type fairnessFlags struct {
	input   inputFlags
	output  string
	seats   int
	isolate string
	all     bool
}

func newFairnessCommand(g *global) *cobra.Command {
	f := &fairnessFlags{}
	cmd := &cobra.Command{
		Use:        "apf",
		Aliases:    []string{"fairness"},
		SuggestFor: []string{"flowschema", "priority"},
		Short:      "Show how API Priority and Fairness treats istiod",
		Long:       fairnessLong,
		Example:    fairnessExample,
		Args:       cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := f.validate(); err != nil {
				return err
			}
			return f.run(cmd.Context(), g)
		},
	}
	f.input.add(g, cmd, true)
	f.input.addOn(cmd)
	flags := cmd.Flags()
	addOutputFlag(cmd, &f.output, "json", "yaml")
	flags.IntVar(&f.seats, "server-seats", 0, "Total concurrency limit of one API server (default: 600)")
	flags.StringVar(&f.isolate, "isolate", "istiod",
		"With -o yaml, generate a dedicated API priority level for \"istiod\" or for \"me\" (your own user)")
	flags.BoolVar(&f.all, "all", false, "Show all priority levels, all of istiod's LIST requests and all analysis limitations")
	flags.Lookup("server-seats").DefValue = "0" // not shown
	fixedCompletion(cmd, "isolate", "istiod", "me")
	return cmd
}

func (f *fairnessFlags) validate() error {
	switch {
	case f.input.flags.Changed("server-seats") && f.seats < 1:
		return usageError("--server-seats %d: must be at least 1", f.seats)
	case f.isolate != "istiod" && f.isolate != "me":
		return usageError("--isolate %s: the value must be \"istiod\" or \"me\" (your own Kubernetes user)", f.isolate)
	case f.input.flags.Changed("isolate") && f.output != "yaml":
		return usageError("--isolate requires -o yaml")
	}
	return f.input.validate()
}

func (f *fairnessFlags) run(ctx context.Context, g *global) error {
	f.input.asked = &result.APIStats{}
	in, err := f.input.mesh(ctx, g)
	if err != nil {
		return err
	}
	q := fairness.Question{Snapshot: in.Snapshot, Mesh: audit.Describe(in.Snapshot), Seats: f.seats}
	if len(f.input.asked.Kinds) > 0 {
		q.Read = f.input.asked
	}
	answer := fairness.Answer(q)
	if err := f.print(g, q, answer); err != nil {
		return err
	}
	return unreadStatus(in, answer.Gaps)
}

func (f *fairnessFlags) print(g *global, q fairness.Question, answer *result.Fairness) error {
	answer.Context = g.context
	answer.Simulated = g.header.Simulated()
	var err error
	switch f.output {
	case "json":
		err = report.DocumentJSON(g.streams.Out, answer)
	case "yaml":
		return f.printIsolation(g, q, answer)
	default:
		err = report.Fairness(g.streams.Out, answer, g.textOptions(f.all))
	}
	if err != nil {
		return unreadError(fmt.Errorf("cannot write the report: %w", err))
	}
	return nil
}

func (f *fairnessFlags) printIsolation(g *global, q fairness.Question, answer *result.Fairness) error {
	i := slices.IndexFunc(answer.Askers, func(a result.Asker) bool { return (a.Name == fairness.You) == (f.isolate == "me") })
	if i < 0 && f.isolate == "me" {
		return usageError("--isolate me requires a live cluster to determine your identity")
	}
	if i < 0 {
		return usageError("there is no istiod in the input")
	}
	list, err := fairness.Isolate(q, &answer.Askers[i])
	if err != nil {
		return usageError("%w", err)
	}
	if err := report.DocumentYAML(g.streams.Out, list); err != nil {
		return unreadError(fmt.Errorf("cannot write the manifests: %w", err))
	}
	return nil
}
