package plugin

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/mesh-audit/mesh-audit/audit/input"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/suggest"
	"github.com/mesh-audit/mesh-audit/internal/command/sizereport"
	"github.com/mesh-audit/mesh-audit/internal/decide/gate"
	"github.com/mesh-audit/mesh-audit/internal/shared/textui"
	"github.com/mesh-audit/mesh-audit/report"
)

// validateAmbient rejects the flags that apply only to Sidecars.
func (f *suggestFlags) validateAmbient(flags *pflag.FlagSet) error {
	for _, name := range []string{"update", "check", "canary", "top", "exact", "add-only", "proxy-logs"} {
		if f.ambient && flags.Changed(name) {
			return usageError("--ambient cannot be combined with --%s", name)
		}
	}
	return nil
}

// estimateAmbient adds the row for ambient mode to a report that ranks changes.
func (f *suggestFlags) estimateAmbient(ctx context.Context, r *suggest.Report) {
	if f.CheckOnly || f.writesManifests() || f.Canary != "" {
		return
	}
	if err := r.EstimateAmbient(ctx, f.Options); err != nil {
		r.Skipped = append(r.Skipped, suggest.Skipped{Subject: "Ambient mode", Reason: err.Error()})
	}
}

func (f *suggestFlags) runAmbient(cmd *cobra.Command, g *global, in *input.Mesh) error {
	bar := g.newProgress()
	f.Progressf = bar.printf
	f.NoHostNames = true
	r, err := suggest.RunAmbient(cmd.Context(), in.Snapshot, f.Options)
	bar.done()
	if interrupted := cmd.Context().Err(); interrupted != nil {
		return unreadError(fmt.Errorf("interrupted: %w", interrupted))
	}
	if err != nil {
		return usageError("%w", err)
	}
	if err := f.writeTraffic(g); err != nil {
		return err
	}
	r.Diagnostics = in.Diagnostics
	r.Context = g.context
	outcome := gate.Mesh(false, r.Diagnostics, r.Gaps)
	if outcome == result.GateIncomplete && !f.Force {
		r.Ambient.Withhold()
	}
	if err := f.printAmbient(g, r, repeatCommand(cmd)); err != nil {
		return unreadError(fmt.Errorf("cannot write the report: %w", err))
	}
	return exitFor(outcome)
}

func (f *suggestFlags) printAmbient(g *global, r *suggest.Report, command string) error {
	switch f.output {
	case "yaml":
		for _, note := range sizereport.AmbientNotes(r) {
			g.notef("%s", note)
		}
		return sizereport.AmbientYAML(g.streams.Out, r.Ambient)
	case "json":
		return report.DocumentJSON(g.streams.Out, r)
	case "html":
		return sizereport.AmbientHTML(g.streams.Out, r, command, f.input.describe(g))
	}
	return sizereport.AmbientText(textui.New(g.streams.Out, g.width(), g.colored()).After(g.incomplete), r, command, f.All)
}
