package plugin

import (
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/advise/capacity"
	"github.com/mesh-audit/mesh-audit/report"
)

const simulateLong = `Simulate how proxy connections rebalance across istiod pods after an event.

The report shows how long rebalancing takes, the peak load on the busiest pod, and whether that pod
has enough memory.

EVENT is one or more of the following, separated by commas:
  restart         A rolling restart. Each pod takes up to twice --ready-after to start.
  lose=N          N pods fail.
  scale=N         istiod is scaled to N pods.
  connections=x3  The number of connections suddenly triples. Use x0.5 to halve it.

A connection stays on its pod until the pod stops or the connection reaches istiod's
--keepaliveMaxServerConnectionAge. The proxy then reconnects to a random pod.`

const simulateExample = `  # See how long rebalancing takes after scaling to four pods
  kubectl mesh-audit capacity simulate scale=4 --demo

  # Lose one pod, which is replaced after two minutes
  kubectl mesh-audit capacity simulate lose=1 --ready-after 2m --demo

  # Find out how many pods a surge needs, and how early to start them
  kubectl mesh-audit capacity simulate connections=x3 --demo

  # Use your own numbers
  kubectl mesh-audit capacity simulate scale=34 --pods 24 --connections 2908 --connection-age 15m --demo`

// mostConnections bounds what is simulated one by one.
const mostConnections = 1_000_000

// simulateFlags are what was typed.
type simulateFlags struct {
	input       inputFlags
	output      string
	all         bool
	pods        int
	connections int
	age         time.Duration
	readyAfter  time.Duration
	seed        uint64
	runs        int
	calibration calibrationFlag
}

func newSimulateCommand(g *global) *cobra.Command {
	f := &simulateFlags{input: inputFlags{scaling: true}}
	cmd := &cobra.Command{
		Use:               "simulate EVENT",
		Short:             "Simulate how connections rebalance across istiod pods",
		Long:              simulateLong,
		Example:           simulateExample,
		Args:              oneEvent,
		ValidArgsFunction: cobra.FixedCompletions([]string{"restart", "lose=", "scale=", "connections="}, cobra.ShellCompDirectiveNoFileComp|cobra.ShellCompDirectiveNoSpace),
		RunE: func(cmd *cobra.Command, args []string) error {
			s, err := f.validate(args[0])
			if err != nil {
				return err
			}
			return f.run(cmd.Context(), g, s)
		},
	}
	f.input.add(g, cmd, true)
	f.input.addOn(cmd)
	flags := cmd.Flags()
	addOutputFlag(cmd, &f.output, "json", "yaml", "html")
	flags.IntVar(&f.pods, "pods", 0, "Number of istiod pods when the simulation starts (default: from the mesh)")
	flags.IntVar(&f.connections, "connections", 0, "Number of xDS connections when the simulation starts (default: from the mesh)")
	flags.DurationVar(&f.age, "connection-age", -1,
		"Maximum age of a proxy's connection to istiod, or 0 for no limit (default: istiod's setting)")
	flags.DurationVar(&f.readyAfter, "ready-after", 30*time.Second, "Time that a new istiod pod needs to become ready. "+
		"Use 0 to simulate that no new pods start")
	flags.Uint64Var(&f.seed, "seed", 1, "Random seed")
	flags.IntVar(&f.runs, "runs", 20, "Number of simulation runs")
	f.calibration.add(cmd)
	flags.BoolVar(&f.all, "all", false, "List every limitation and assumption of the analysis")
	flags.Lookup("connection-age").DefValue = "0s" // not shown
	return cmd
}

func oneEvent(_ *cobra.Command, args []string) error {
	if len(args) != 1 {
		return usageError("simulate requires one EVENT argument, such as restart, lose=2 or scale=10,connections=x3")
	}
	return nil
}

func (f *simulateFlags) validate(event string) (*capacity.Simulation, error) {
	if err := f.input.validate(); err != nil {
		return nil, err
	}
	e, err := capacity.ParseEvent(event)
	switch {
	case err != nil:
		return nil, usageError("%w", err)
	case f.runs < 1 || f.runs > 1000:
		return nil, usageError("--runs=%d: use a number from 1 to 1000", f.runs)
	case f.input.flags.Changed("pods") && f.pods < 1 || f.input.flags.Changed("connections") && f.connections < 1 || f.connections > mostConnections:
		return nil, usageError("--pods must be at least 1, and --connections must be from 1 to %d", mostConnections)
	case f.pods > capacity.MaxSimulatedPods:
		return nil, usageError("--pods=%d: use a number from 1 to %d", f.pods, capacity.MaxSimulatedPods)
	case f.readyAfter < 0:
		return nil, usageError("--ready-after=%s: use a duration such as 30s, or 0 if no new pods start", f.readyAfter)
	case f.input.flags.Changed("connection-age") && f.age < 0:
		return nil, usageError("--connection-age=%s: use a duration such as 30m, or 0 if connections never expire", f.age)
	case e.Restart && f.readyAfter == 0:
		return nil, usageError("--ready-after must be more than 0 to simulate a restart, because 0 means that no new istiod pods start")
	}
	return &capacity.Simulation{Event: e, ReadyAfter: f.readyAfter.Seconds(), Seed: f.seed, Runs: f.runs}, nil
}

func (f *simulateFlags) run(ctx context.Context, g *global, s *capacity.Simulation) error {
	calibration, err := f.calibration.read()
	if err != nil {
		return err
	}
	q := capacity.Question{WhatIf: s.Event.WhatIf(), Calibration: calibration}
	in, err := f.input.predict(ctx, g, &q)
	if err != nil {
		return err
	}
	c := capacity.Estimate(q)
	out := &result.Simulation{APIVersion: result.APIVersion, Kind: result.KindSimulationReport, Event: s.Event.Text, Gaps: c.Gaps}
	estimates := slices.Clone(c.Istiods) // --connections must not change the size of a connection
	memory := func(i, connections int) (peak, available int64) {
		return capacity.PeakMemory(&estimates[i], connections), estimates[i].Settings.Memory.Value
	}
	for i := range c.Istiods {
		if f.connections > 0 && s.Event.Connections != (capacity.Amount{}) {
			c.Istiods[i].Enough = enoughFor(q, &c.Istiods[i], f.connectionsAfter(s.Event.Connections, len(c.Istiods)))
		}
		f.override(&c.Istiods[i])
	}
	if out.Istiods, err = s.All(c.Istiods); err != nil {
		return usageError("%w", err)
	}
	if err := f.print(g, out, in.Diagnostics, memory); err != nil {
		return unreadError(fmt.Errorf("cannot write the report: %w", err))
	}
	return unreadStatus(in, c.Gaps)
}

// connectionsAfter returns the connections of each revision after the event, if each starts with --connections.
func (f *simulateFlags) connectionsAfter(event capacity.Amount, revisions int) float64 {
	if event.To > 0 {
		return float64(event.To) / float64(revisions)
	}
	return event.Times * float64(f.connections)
}

// enoughFor estimates the resources that one revision needs for a number of connections.
func enoughFor(q capacity.Question, of *result.Istiod, connections float64) result.Enough {
	q.WhatIf.Connections = capacity.Amount{Times: connections / float64(max(of.Load.Connections, 1))}
	list := capacity.Estimate(q).Istiods
	return list[slices.IndexFunc(list, func(i result.Istiod) bool { return i.Revision == of.Revision && i.Cluster == of.Cluster })].Enough
}

// override puts what was typed in the place of what was read.
func (f *simulateFlags) override(i *result.Istiod) {
	if f.pods > 0 {
		i.Settings.Replicas = result.Figure{Value: int64(f.pods), From: result.Given, Text: "--pods"}
	}
	if f.connections > 0 {
		i.Load.Connections = f.connections
	}
	if f.age >= 0 {
		i.Settings.ConnectionAge = result.Figure{Value: int64(math.Ceil(f.age.Seconds())), From: result.Given, Text: "--connection-age"}
	}
}

func (f *simulateFlags) print(g *global, s *result.Simulation, diagnostics []result.Diagnostic, memory report.PodMemory) error {
	s.Context = g.context
	s.Simulated = g.header.Simulated()
	switch f.output {
	case "html":
		return report.SimulationHTML(g.streams.Out, s, f.input.describe(g), diagnostics, memory)
	case "json":
		return report.DocumentJSON(g.streams.Out, s)
	case "yaml":
		return report.DocumentYAML(g.streams.Out, s)
	}
	return report.Simulation(g.streams.Out, s, g.textOptions(f.all))
}
