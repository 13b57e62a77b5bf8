package plugin

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"sigs.k8s.io/yaml"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/advise/capacity"
	"github.com/mesh-audit/mesh-audit/internal/advise/history"
	"github.com/mesh-audit/mesh-audit/internal/decide/gate"
	"github.com/mesh-audit/mesh-audit/internal/lib/userfile"
	"github.com/mesh-audit/mesh-audit/report"
)

const fitLong = `Calibrate the memory model with metrics from your own istiod pods.

The cluster or manifests must describe the mesh as it was when the metrics were recorded. Calibration fails if
there are too few samples, the connection count never changes, or memory does not grow with it.

Export the queries below. The endpoints series is needed only if the number of endpoints changed.
If you supply any additional series, the report ranks them by their correlation with memory.` + queries + endpointsQuery

const fitExample = `  # Calibrate with one day of metrics at one-minute resolution, then use the result
  kubectl mesh-audit capacity fit --series connections=xds.csv,memory=memory.csv --save istiod.yaml
  kubectl mesh-audit capacity --calibration istiod.yaml

  # Check whether memory correlates with another metric
  kubectl mesh-audit capacity fit --series connections=xds.csv,memory=memory.csv,pushes=pushes.csv`

// fitFlags are what was typed.
type fitFlags struct {
	input  inputFlags
	output string
	series seriesFlags
	save   string
	all    bool
}

func newFitCommand(g *global) *cobra.Command {
	f := &fitFlags{input: inputFlags{scaling: true}}
	cmd := &cobra.Command{
		Use:     "fit",
		Short:   "Calibrate the memory model with your istiod metrics",
		Long:    fitLong,
		Example: fitExample,
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := f.input.validate(); err != nil {
				return err
			}
			if len(f.series.files) == 0 {
				return usageError("--series connections=FILE,memory=FILE is required")
			}
			return f.run(cmd.Context(), g)
		},
	}
	f.input.add(g, cmd, true)
	f.input.addOn(cmd)
	f.series.add(g, cmd, append(slices.Clone(history.Names), history.Endpoints),
		"Exported time series, as NAME=FILE (connections and memory are required)")
	flags := cmd.Flags()
	flags.StringVar(&f.save, "save", "", "File to write the calibration to, for capacity --calibration")
	addOutputFlag(cmd, &f.output, "json", "yaml")
	flags.BoolVar(&f.all, "all", false, "List every limitation and assumption of the analysis")
	_ = cmd.MarkFlagFilename("save", "yaml")
	return cmd
}

func (f *fitFlags) run(ctx context.Context, g *global) error {
	if err := calibrationOutput.checkReplaceable(f.save); err != nil {
		return usageError("--save: %w", err)
	}
	sources, err := f.series.read(nil)
	if err != nil {
		return err
	}
	read, taken, assumed := history.Samples(sources)
	average := served(read)
	read = history.Aged(read)
	samples := make([]capacity.Sample, len(read))
	for i, s := range read {
		samples[i] = capacity.Sample{Pod: s.Pod, Memory: s.Values[history.Memory], Connections: s.Values[history.Connections], Endpoints: s.Values[history.Endpoints], Others: s.Values}
		delete(s.Values, history.Memory)
		s.Values[capacity.Time] = s.Values[history.Age]
		delete(s.Values, history.Age)
	}
	if len(samples) == 0 {
		return usageError("--series: calibration needs connection and memory samples from the same pod in the same 15-minute window, but "+
			"there are none (%s)",
			strings.Join(append([]string{whyUnused(taken)}, assumed...), "; "))
	}
	c, in, err := f.input.capacity(ctx, g, capacity.Question{})
	if err != nil {
		return err
	}
	i, err := onlyIstiod(c, "--series")
	if err != nil {
		return err
	}
	assumed = append(assumed,
		fmt.Sprintf("the metrics and the input describe the same mesh (the input has %d proxies, "+
			"and the metrics show %.0f connections on average)",
			i.Load.Connections, average))
	fit, err := capacity.Fit(i, samples)
	fit.Assumed, fit.Taken, fit.Gaps = assumed, taken, c.Gaps
	fit.Simulated = g.header.Simulated()
	if err != nil {
		fit.Refused = err.Error()
		if err := f.print(g, fit); err != nil {
			return unreadError(fmt.Errorf("cannot write the report: %w", err))
		}
		return usageError("--series: %w. The calibration assumed: %s", err, strings.Join(assumed, "; "))
	}
	kept := keepExisting(f.save, gate.Mesh(false, in.Diagnostics, c.Gaps))
	if f.save != "" && kept == nil {
		text, err := yaml.Marshal(fit.Calibration())
		if err == nil {
			err = userfile.WriteBytes(f.save, text, 0o644)
		}
		if err != nil {
			return unreadError(fmt.Errorf("--save: %w", err))
		}
		g.notef("saved the calibration to %s. To use it, run: kubectl mesh-audit capacity --calibration %s", f.save, f.save)
	}
	if err := f.print(g, fit); err != nil {
		return unreadError(fmt.Errorf("cannot write the report: %w", err))
	}
	return cmp.Or(kept, unreadStatus(in, c.Gaps))
}

// served is how many connections the pods of samples had together, on average.
func served(samples []history.Sample) float64 {
	all, times := 0.0, map[time.Time]bool{}
	for _, s := range samples {
		all += s.Values[history.Connections]
		times[s.From] = true
	}
	return all / float64(len(times))
}

func (f *fitFlags) print(g *global, fit *result.Fit) error {
	switch f.output {
	case "json":
		return report.DocumentJSON(g.streams.Out, fit)
	case "yaml":
		return report.DocumentYAML(g.streams.Out, fit)
	}
	return report.Fit(g.streams.Out, fit, g.textOptions(f.all))
}

// whyUnused tells what became of series that were not enough.
func whyUnused(list []result.Taken) string {
	text := ""
	for _, t := range list {
		if text != "" {
			text += "; "
		}
		if t.Why == "" {
			text += t.File + " has " + t.For
			continue
		}
		text += t.File + ": " + t.Why
	}
	return text
}
