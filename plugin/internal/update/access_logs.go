package update

import (
	"context"
	"fmt"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/advise/delivery"
	"github.com/mesh-audit/mesh-audit/internal/advise/suggest"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
)

// addLogSettings adds the Telemetry resources to the update. A namespace that cannot take one still gets its Sidecars.
func (s *Sidecars) addLogSettings(ctx context.Context, settings []suggest.LogSetting) (refusals []delivery.Refusal, _ error) {
	var changes []delivery.Change
	for _, setting := range settings {
		changes = append(changes, delivery.LogSetting(setting.Object.Namespace, setting.Object.Name, setting.YAML))
	}
	for len(changes) > 0 {
		batch := s.batch
		batch.Changes = slices.Concat(batch.Changes, changes)
		u, err := s.repository.Prepare(ctx, batch)
		if err != nil {
			return nil, err
		}
		if len(u.Refusals) == 0 {
			s.update = u
			break
		}
		refusals = append(refusals, u.Refusals...)
		attempted := len(changes)
		changes = slices.DeleteFunc(changes, func(c delivery.Change) bool {
			return slices.ContainsFunc(u.Refusals, func(refusal delivery.Refusal) bool { return refusal.Namespace == c.Object.Namespace })
		})
		if len(changes) == attempted {
			break
		}
	}
	return refusals, nil
}

// unfinishedLogs describes the refusals that leave the command incomplete, or returns "". The others become a note of the update.
func (s *Sidecars) unfinishedLogs(refusals []delivery.Refusal) string {
	var elsewhere []string
	var refused []delivery.Refusal
	for _, refusal := range refusals {
		if refusal.Elsewhere && s.options.Namespace == "" && s.repository.Serves() {
			elsewhere = append(elsewhere, refusal.Namespace)
		} else {
			refused = append(refused, refusal)
		}
	}
	if len(elsewhere) > 0 {
		s.update.Notes = append(s.update.Notes, fmt.Sprintf("These namespaces get no log setting, because %s does not deploy them: %s.",
			delivery.Label(s.repository.Name), textui.Examples(elsewhere, shownExamples)))
	}
	if len(refused) == 0 {
		return ""
	}
	return "Cannot write every log setting." + listReasons(refused) + manifestToAdd(refused)
}
