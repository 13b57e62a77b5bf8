package plugin

import (
	"context"
	"errors"
	"fmt"

	"github.com/mesh-audit/mesh-audit/internal/advise/suggest"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/load/input"
	"github.com/mesh-audit/mesh-audit/internal/load/settings"
	"github.com/mesh-audit/mesh-audit/plugin/internal/sizereport"
	"github.com/mesh-audit/mesh-audit/plugin/internal/update"
)

func (f *suggestFlags) updateInput(g *global, in *input.Mesh) update.Input {
	settingsFile := g.settingsFile
	if !f.input.usesSettings(g) {
		settingsFile = "none"
	}
	request := update.Input{
		Mesh: in.Snapshot, Rendering: settings.RenderOptionsOf(&f.input.Options.Options), InManifests: suggest.SidecarKeys(f.Manifests),
		SettingsFile: settingsFile, Environment: g.sources.Environment,
	}
	if !f.Force {
		request.Invalid = f.invalid
	}
	return request
}

// writeSidecars implements --update. The traffic is saved unless a write fails.
func (f *suggestFlags) writeSidecars(
	ctx context.Context, g *global, sidecars *update.Sidecars, r *suggest.Report, commands sizereport.Commands,
) error {
	written, err := sidecars.Write(ctx, r)
	if written == nil {
		return updateError(err)
	}
	f.written = written
	if !g.quiet {
		sizereport.UpdateSummary(textui.New(g.streams.ErrOut, g.width(), false), r, written, commands)
	}
	if err := f.writeTraffic(g); err != nil {
		return err
	}
	supplyErr := f.supplyCheck(ctx, g, written)
	return updateError(errors.Join(err, supplyErr))
}

// updateError gives a refusal the exit code of a usage error, unless other changes were written.
func updateError(err error) error {
	incomplete, isIncomplete := errors.AsType[*update.Incomplete](err)
	switch {
	case err == nil:
		return nil
	case isIncomplete && !incomplete.Partial:
		return usageError("--update: %w", err)
	}
	return unreadError(fmt.Errorf("--update: %w", err))
}
