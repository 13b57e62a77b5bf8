package plugin

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"
	_ "time/tzdata" // Windows and minimal containers have no time zone database

	"github.com/spf13/cobra"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/advise/capacity"
	"github.com/mesh-audit/mesh-audit/internal/advise/history"
	"github.com/mesh-audit/mesh-audit/internal/advise/series"
	"github.com/mesh-audit/mesh-audit/internal/lib/userfile"
	"github.com/mesh-audit/mesh-audit/report"
)

// queries are what --series is exported of, with a step of a minute. Two jobs may scrape the same
// pod, so nothing is added up that is there twice.
const queries = `
  connections   sum by (pod) (max by (pod, version) (pilot_xds))
  memory        max by (pod) (container_memory_working_set_bytes {container="discovery"})`

// endpointsQuery is of kube-state-metrics, from 2.14 on with a row for each port and address.
const endpointsQuery = `
  endpoints     count(group by (namespace, endpoint, ip, port_name) (kube_endpoint_address))`

// seriesFlags are those of commands that read exported series.
type seriesFlags struct {
	files []string // each FILE or NAME=FILE
	zone  string
}

// add defines the flags; names are what files may be of.
func (f *seriesFlags) add(g *global, cmd *cobra.Command, names []string, usage string) {
	cmd.Flags().StringSliceVar(&f.files, "series", nil, usage)
	cmd.Flags().StringVar(&f.zone, "time-zone", "UTC",
		"Time zone for --series timestamps that have none, such as Europe/Berlin, +02:00 or Local")
	g.completeFlag(cmd, "series", func(_ *cobra.Command, _ []string, typed string) ([]string, cobra.ShellCompDirective) {
		var out []string
		for _, name := range names {
			if strings.HasPrefix(name+"=", typed) {
				out = append(out, name+"=")
			}
		}
		if len(out) == 0 || typed == "" {
			return out, cobra.ShellCompDirectiveDefault | cobra.ShellCompDirectiveNoSpace
		}
		return out, cobra.ShellCompDirectiveNoSpace | cobra.ShellCompDirectiveNoFileComp
	})
}

// read reads the files; no names: any is one.
func (f *seriesFlags) read(names []string) ([]history.Source, error) {
	zone, err := zoneOf(f.zone)
	if err != nil {
		return nil, usageError("--time-zone: %w", err)
	}
	var out []history.Source
	for _, file := range f.files {
		what, name, told := strings.Cut(file, "=")
		if !told || len(names) > 0 && !slices.Contains(names, what) {
			what, name = "", file
		}
		text, err := userfile.Read(name, userfile.Data)
		if err != nil {
			return nil, usageError("--series: %w (to name the metric, use %s=FILE)", err, strings.Join(history.Names, "=FILE, "))
		}
		read, err := series.Read(text, zone)
		if err != nil {
			return nil, usageError("--series: %s: %w", name, err)
		}
		out = append(out, history.Source{Name: name, What: what, File: read})
	}
	return out, nil
}

// zoneOf reads a zone by its name, or as an offset.
func zoneOf(text string) (*time.Location, error) {
	if at, err := time.Parse("Z07:00", text); err == nil && text != "Z" {
		_, seconds := at.Zone()
		return time.FixedZone(text, seconds), nil
	}
	zone, err := time.LoadLocation(text)
	if err != nil || text == "" {
		return nil, fmt.Errorf("%q: use a name such as Europe/Berlin, an offset such as +02:00, or Local", text)
	}
	return zone, nil
}

// history says what the series of --series tell. A mesh is read only if one was named:
// it has the limits and the age of connections.
func (f *capacityFlags) history(ctx context.Context, g *global) error {
	sources, err := f.series.read(history.Names)
	if err != nil {
		return err
	}
	settings := history.Settings{ConnectionAge: result.Figure{Value: 1800, From: result.Presumed,
		Text: "the default of Istio's Helm chart; use --on live to read the actual value from the cluster"}}
	if f.input.on != "" || f.input.Files() || f.input.Demo != "" {
		c, _, err := f.input.capacity(ctx, g, capacity.Question{})
		if err != nil {
			return err
		}
		i, err := onlyIstiod(c, "--series")
		if err != nil {
			return err
		}
		s := &i.Settings
		settings = history.Settings{ConnectionAge: s.ConnectionAge}
		if s.CPU.From == result.Given {
			settings.CPU = float64(s.CPU.Value) / 1000
		}
		if s.Memory.From == result.Given {
			settings.Memory = s.Memory.Value
		}
	}
	h, err := history.Of(sources, settings)
	if err != nil {
		return usageError("--series: %w: %s", err, whyUnused(h.Taken))
	}
	out := g.streams.Out
	switch f.output {
	case "json":
		err = report.DocumentJSON(out, h)
	case "yaml":
		err = report.DocumentYAML(out, h)
	case "markdown":
		err = report.HistoryMarkdown(out, h, f.all)
	default:
		err = report.History(out, h, g.textOptions(f.all))
	}
	if err != nil {
		return unreadError(fmt.Errorf("cannot write the report: %w", err))
	}
	return nil
}
