package plugin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/advise/delivery"
	"github.com/mesh-audit/mesh-audit/internal/advise/migration"
	"github.com/mesh-audit/mesh-audit/internal/advise/suggest"
	"github.com/mesh-audit/mesh-audit/internal/decide/gate"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/load/input"
	"github.com/mesh-audit/mesh-audit/plugin/internal/sizereport"
	"github.com/mesh-audit/mesh-audit/plugin/internal/update"
	"github.com/mesh-audit/mesh-audit/report"
)

// validateAmbient rejects the flags that apply only to Sidecars.
func (f *suggestFlags) validateAmbient(flags *pflag.FlagSet) error {
	for _, name := range []string{"check", "canary", "top", "exact", "add-only", "proxy-logs", "access-logs"} {
		if f.ambient && flags.Changed(name) {
			return usageError("--ambient cannot be combined with --%s", name)
		}
	}
	if !f.ambient || f.update == "" {
		return nil
	}
	if info, err := os.Stat(f.update); err != nil || !info.IsDir() {
		return usageError("with --ambient, --update requires an existing directory, because a step changes several files")
	}
	return nil
}

// estimateAmbient adds the row for ambient mode to a report that ranks changes.
func (f *suggestFlags) estimateAmbient(ctx context.Context, r *suggest.Report) {
	if f.CheckOnly || f.writesManifests() || f.Canary != "" || r.HasOnlyGateways() {
		return
	}
	if err := r.EstimateAmbient(ctx, f.Options); err != nil {
		r.Skipped = append(r.Skipped, suggest.Skipped{Subject: "Ambient mode", Reason: err.Error()})
	}
}

func (f *suggestFlags) runAmbient(cmd *cobra.Command, g *global, in *input.Mesh) error {
	repository, openErr := f.openForAmbient(cmd.Context(), g, in)
	if openErr != nil && f.target != nil {
		return usageError("--update: %w", openErr)
	}
	if repository != nil {
		defer repository.Close()
	}
	bar := g.newProgress()
	f.Progressf = bar.printf
	f.NoHostNames = true
	r, err := suggest.RunAmbient(cmd.Context(), in.Snapshot, f.Options, repository)
	bar.done()
	if interrupted := cmd.Context().Err(); interrupted != nil {
		return unreadError(fmt.Errorf("interrupted: %w", interrupted))
	}
	if err != nil {
		return analysisError(in, err)
	}
	if err := f.writeTraffic(g); err != nil {
		return err
	}
	f.describeInput(r, in)
	r.Context = g.context
	r.Simulated = g.header.Simulated()
	outcome := gate.Mesh(false, r.Diagnostics, r.Gaps)
	if outcome == result.GateIncomplete && !f.Force {
		r.Ambient.Withhold()
	}
	if openErr != nil && len(r.Ambient.Steps) > 0 {
		r.Ambient.Risks = append(r.Ambient.Risks, fmt.Sprintf("The steps may name files that other environments share: %v.", openErr))
	}
	if f.target != nil {
		if f.deployed != nil {
			f.deployed = update.WithoutOverlay(f.deployed, in.Snapshot)
		}
		r.Ambient.Unmask(in.Snapshot.AllCredentials())
		return f.writeAmbientStep(cmd.Context(), g, repository, r, outcome)
	}
	if f.output != "yaml" {
		r.Ambient.OmitMaskedChanges()
	} else if err := unmaskNextSteps(r.Ambient, in); err != nil {
		return err
	}
	if err := f.printAmbient(g, r, repeatCommand(cmd)); err != nil {
		return unreadError(fmt.Errorf("cannot write the report: %w", err))
	}
	return exitFor(outcome)
}

// unmaskNextSteps prepares the steps that -o yaml prints for deployment.
func unmaskNextSteps(plan *migration.Plan, in *input.Mesh) error {
	plan.Unmask(in.Snapshot.AllCredentials())
	for _, step := range plan.NextSteps() {
		if step.HasMask() {
			return unreadError(migration.ErrMaskedCredential)
		}
	}
	return nil
}

// openForAmbient returns the repository of --update, or else that of the input's manifests. It can be nil.
func (f *suggestFlags) openForAmbient(ctx context.Context, g *global, in *input.Mesh) (*delivery.Repository, error) {
	if f.target == nil && (len(f.Manifests) == 0 || f.input.Demo != "") {
		return nil, nil
	}
	if f.target == nil {
		return update.Open(ctx, delivery.Everywhere(), f.updateInput(g, in), false)
	}
	warning, err := update.RequireCommitted(ctx, f.update)
	if err != nil {
		return nil, err
	}
	if warning != "" {
		g.notef("warning: %s", warning)
	}
	return f.openTarget(ctx, g, in)
}

// writeAmbientStep implements --update. A plan without steps is also printed if it is refused, because it has the reasons.
func (f *suggestFlags) writeAmbientStep(
	ctx context.Context, g *global, repository *delivery.Repository, r *suggest.Report, outcome result.GateResult,
) error {
	if outcome == result.GateIncomplete && !f.Force {
		return unreadError(errors.New("no file was changed. The input is incomplete, so a step could miss clients or policies. " +
			"To list the causes, omit --update. Fix them, or specify --force"))
	}
	for _, warning := range repository.Warnings {
		g.notef("warning: %s", warning)
	}
	r = cmp.Or(f.undeployedStep(ctx, g, repository), r)
	if err := ctx.Err(); err != nil {
		return unreadError(fmt.Errorf("interrupted: %w", err))
	}
	written, err := update.WriteStep(ctx, repository, r.Ambient)
	if err != nil && len(r.Ambient.Steps) > 0 {
		return updateError(err)
	}
	out := repository.Secrets().Writer(g.streams.Out)
	if err := sizereport.AmbientUpdate(textui.New(out, g.width(), g.colored()), r, written); err != nil {
		return unreadError(fmt.Errorf("cannot write the report: %w", err))
	}
	if err == nil {
		err = f.supplyCheck(ctx, g, written)
	}
	return cmp.Or(updateError(err), exitFor(outcome))
}

// undeployedStep returns the plan for the mesh under an overlay if that mesh lacks an earlier step, or else nil.
// The overlay shows a step as complete as soon as it is committed.
func (f *suggestFlags) undeployedStep(ctx context.Context, g *global, repository *delivery.Repository) *suggest.Report {
	if f.deployed == nil {
		return nil
	}
	options := f.Options
	options.Progressf = func(string, ...any) {}
	r, err := suggest.RunAmbient(ctx, f.deployed, options, repository)
	if err != nil {
		g.notef("warning: cannot check that the earlier steps are deployed. Without your manifests, planning fails: %v", err)
		return nil
	}
	r.Ambient.Unmask(f.deployed.AllCredentials())
	if !update.IsBehind(repository, f.deployed, r.Ambient) {
		return nil
	}
	return r
}

func (f *suggestFlags) printAmbient(g *global, r *suggest.Report, command string) error {
	switch f.output {
	case "yaml":
		for _, note := range sizereport.AmbientNotes(r) {
			g.notef("%s", note)
		}
		if err := g.printSimulatedComment(); err != nil {
			return err
		}
		return sizereport.AmbientYAML(g.streams.Out, r.Ambient)
	case "json":
		return report.DocumentJSON(g.streams.Out, r)
	case "html":
		return sizereport.AmbientHTML(g.streams.Out, r, command, f.input.describe(g))
	}
	return sizereport.AmbientText(textui.New(g.streams.Out, g.width(), g.colored()).After(g.incomplete), r, command, f.All)
}
