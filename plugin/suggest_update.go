package plugin

import (
	"errors"
	"fmt"

	"github.com/mesh-audit/mesh-audit/internal/analyze/suggest"
	"github.com/mesh-audit/mesh-audit/internal/command/sizereport"
	"github.com/mesh-audit/mesh-audit/internal/shared/textui"
	"github.com/mesh-audit/mesh-audit/internal/shared/userfile"
)

// updateFiles implements --update.
func (f *suggestFlags) updateFiles(g *global, r *suggest.Report, commands sizereport.Commands) error {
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
	if !g.quiet {
		sizereport.UpdateSummary(textui.New(g.streams.ErrOut, g.width(), false), r, update.Edits, commands)
	}
	return nil
}
