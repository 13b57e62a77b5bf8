package plugin

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"

	"github.com/spf13/cobra"

	"github.com/mesh-audit/mesh-audit/internal/advise/capacity"
	"github.com/mesh-audit/mesh-audit/report"
)

const alertsLong = `Generate a PrometheusRule with istiod alerts whose thresholds suit this mesh.

The alerts cover memory, CPU, connections per pod, uneven connection distribution and push time.
By default, they select istiod's metrics by the namespace and pod labels that the Prometheus Operator
adds. For the scrape job in Istio's Prometheus guide, use --metric-selector job=istiod.

The mesh-audit/assumed annotation lists the assumptions behind the thresholds. Regenerate the
alerts when the mesh grows. The output is YAML unless you specify -o json.`

const alertsExample = `  # Generate alerts for the current cluster, with the label that your Prometheus selects
  kubectl mesh-audit capacity alerts | kubectl label --local -f - release=prometheus -o yaml

  # Generate alerts for the demo mesh
  kubectl mesh-audit capacity alerts --demo > istiod-alerts.yaml`

var prometheusLabel = regexp.MustCompile(`^[a-zA-Z_]\w*$`)

func newAlertsCommand(g *global) *cobra.Command {
	f, output, calibration := &inputFlags{scaling: true}, "", calibrationFlag("")
	var labels capacity.AlertLabels
	cmd := &cobra.Command{
		Use:     "alerts",
		Short:   "Generate Prometheus alerts for istiod",
		Long:    alertsLong,
		Example: alertsExample,
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := f.validate(); err != nil {
				return err
			}
			if labels.Pod == "" && len(labels.Selector) > 0 {
				labels.Pod = "instance" // every scraped series has it
			}
			for _, name := range append(slices.Sorted(maps.Keys(labels.Selector)), cmp.Or(labels.Pod, "pod")) {
				if !prometheusLabel.MatchString(name) {
					return usageError("%q is not a valid Prometheus label name", name)
				}
			}
			return printAlerts(cmd.Context(), g, f, output, calibration, labels)
		},
	}
	f.add(g, cmd, true)
	f.addOn(cmd)
	addOutputFlag(cmd, &output, "yaml", "json")
	calibration.add(cmd)
	cmd.Flags().StringToStringVar(&labels.Selector, "metric-selector", nil, "Labels that select istiod's metrics, such as job=istiod")
	cmd.Flags().StringVar(&labels.Pod, "pod-label", "", "Metric label that identifies a pod (default pod, or instance with --metric-selector)")
	acceptAllFlag(cmd)
	return cmd
}

func printAlerts(ctx context.Context, g *global, f *inputFlags, output string, from calibrationFlag, labels capacity.AlertLabels) error {
	calibration, err := from.read()
	if err != nil {
		return err
	}
	c, in, err := f.capacity(ctx, g, capacity.Question{Calibration: calibration})
	if err != nil {
		return err
	}
	if len(labels.Selector) > 0 && len(c.Istiods) > 1 {
		return usageError("--metric-selector applies to one istiod revision, but the mesh has %d. Select one with --revision", len(c.Istiods))
	}
	write := report.DocumentYAML
	if output == "json" {
		write = report.DocumentJSON
		c.Simulated = g.header.Simulated() // JSON has no comments
	} else {
		err = g.printSimulatedComment()
	}
	if err == nil {
		err = write(g.streams.Out, capacity.AlertsWith(c, labels))
	}
	if err != nil {
		return unreadError(fmt.Errorf("cannot write the alerts: %w", err))
	}
	return unreadStatus(in, c.Gaps)
}
