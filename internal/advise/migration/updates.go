package migration

import (
	"context"
	"fmt"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/analyze/policycopy"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
)

// updateSteps make the copies at waypoints agree with their originals again.
func (s *survey) updateSteps() []Step {
	d := s.newDraft(nil)
	update := newStep(Prepare, "")
	accept := newStep(Prepare, "Make the pods accept their waypoints under the updated policies. No pod restarts")
	var names []string
	var services []*service
	for _, difference := range policycopy.Differences(s.current.Mesh()) {
		svc := s.byHost[difference.Service.Host]
		if s.Namespace != "" && s.Namespace != svc.Namespace {
			continue
		}
		names = append(names, difference.Original.Namespace+"/"+difference.Original.Name)
		if difference.Wanted == nil {
			d.delete(&update, difference.Copy.Key())
		} else {
			d.createCopy(&update, difference)
		}
		if !slices.Contains(services, svc) && slices.ContainsFunc(svc.backends, isMeshed) {
			services = append(services, svc)
			d.acceptWaypoint(&accept, svc)
		}
	}
	d.patchDenyRules(&accept)
	update.Title = "Update the copies of " + examples(names) + " at the waypoints. No pod restarts"
	d.add(update, accept)
	return d.steps
}

// afterUpdates returns the survey of the mesh after some updates. It lists their effects in the first step. They are no losses,
// because the user made these edits in the originals.
func (s *survey) afterUpdates(ctx context.Context, updates []Step) (_ *survey, err error) {
	state := s.snap
	for i := range updates {
		state, err = s.after(ctx, state, &updates[i])
		if err != nil {
			return nil, fmt.Errorf("cannot simulate the step %q: %w", updates[i].Title, err)
		}
	}
	compared, err := (&verifier{survey: s, original: s.snap}).compare(ctx, state, false)
	if err != nil {
		return nil, err
	}
	for i := range compared.Calls {
		if c := &compared.Calls[i]; s.isHarmful(c) || c.Admitted() {
			updates[0].Effects = append(updates[0].Effects, describeChange(c))
		}
	}
	updated, err := audit.Compute(state, audit.Options{Brief: true, Sizes: true})
	if err != nil {
		return nil, err
	}
	options := s.Options
	options.Dependencies = nil
	return newSurvey(updated, options), nil
}
