package plugin

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/load"
	"github.com/mesh-audit/mesh-audit/internal/analyze/suggest"
	"github.com/mesh-audit/mesh-audit/internal/command/sizereport"
	"github.com/mesh-audit/mesh-audit/internal/shared/textui"
	"github.com/mesh-audit/mesh-audit/internal/shared/userfile"
)

// updateFiles implements --update.
func (f *suggestFlags) updateFiles(ctx context.Context, g *global, r *suggest.Report, commands sizereport.Commands) error {
	if len(r.Proposals) == 0 && len(r.Unrepaired) > 0 {
		first := r.Unrepaired[0]
		return usageError("--update: cannot add the missing hosts to %s. %s", first.Subject, first.Reason)
	}
	update, err := f.Files.Update(r)
	if err != nil && !errors.Is(err, userfile.ErrChanged) {
		return usageError("--update: %w", err)
	}
	if err == nil {
		err = update.Write()
	}
	if err != nil {
		return unreadError(fmt.Errorf("--update: %w", err))
	}
	if err := f.confirmUpdate(ctx, g, update); err != nil {
		return err
	}
	if !g.quiet {
		sizereport.UpdateSummary(textui.New(g.streams.ErrOut, g.width(), false), r, update.Edits, commands)
	}
	return nil
}

// confirmUpdate renders the input again, because a patch that sets the same hosts as the file shows only after an edit.
func (f *suggestFlags) confirmUpdate(ctx context.Context, g *global, update *suggest.Update) error {
	if !update.NeedsConfirming() || slices.Contains(f.input.Filenames, "-") {
		return nil
	}
	options := *f.input.Options
	options.Remotes = nil
	options.Loaded = func(*load.Result) {}
	options.Notef = func(string, ...any) {}
	after, err := options.Read(ctx)
	if err != nil {
		g.notef("warning: cannot confirm that the edit takes effect: %v", err)
		return nil
	}
	if err := update.Confirm(after.Snapshot); err != nil {
		return usageError("--update: %w", err)
	}
	return nil
}
