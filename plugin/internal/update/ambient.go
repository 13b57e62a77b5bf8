package update

import (
	"context"
	"fmt"
	"path"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/advise/delivery"
	"github.com/mesh-audit/mesh-audit/internal/advise/migration"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/load/git/revision"
	"github.com/mesh-audit/mesh-audit/internal/load/idle"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

const shownExamples = 3

// RequireCommitted refuses a directory with uncommitted changes, so that two runs cannot merge two steps into one commit.
// Of the untracked files, only YAML can be part of a step. The warning is set if Git cannot tell.
func RequireCommitted(ctx context.Context, dir string) (warning string, err error) {
	repository, err := revision.Open(ctx, dir)
	if err != nil {
		return fmt.Sprintf("cannot check %s for uncommitted changes (%v). Deploy each step before you write the next.",
			delivery.Label(dir), err), nil
	}
	changed, untracked, err := repository.Uncommitted(ctx)
	if err != nil {
		return "", err
	}
	for _, name := range untracked {
		if extension := path.Ext(name); extension == ".yaml" || extension == ".yml" {
			changed = append(changed, name)
		}
	}
	if len(changed) == 0 {
		return "", nil
	}
	return "", &Incomplete{Reason: fmt.Sprintf("The directory has uncommitted changes (%s). Each step must be its own commit, "+
		"so commit and deploy these changes first, or discard them.", textui.Examples(changed, shownExamples))}
}

// WriteStep writes the next step of a plan, completely or not at all. It returns nil if no step has anything to write.
// The error is an *Incomplete if the step, or every selected namespace, is refused.
func WriteStep(ctx context.Context, repository *delivery.Repository, plan *migration.Plan) (*delivery.Update, error) {
	next := plan.NextSteps()
	if plan.Stopped != "" {
		return nil, &Incomplete{Reason: plan.Stopped}
	}
	if len(next) == 0 {
		return nil, requireProgress(plan)
	}
	step := &next[len(next)-1]
	if !step.IsCommit() {
		return nil, nil
	}
	batch, err := step.Batch()
	if err != nil {
		return nil, &Incomplete{Reason: textui.Sentence(err.Error())}
	}
	u, err := repository.Prepare(ctx, batch)
	switch {
	case err != nil:
		return nil, err
	case len(u.Refusals) == 0:
		return u, u.Write()
	case awaitsDeployment(repository, batch):
		return &delivery.Update{}, nil
	}
	return nil, &Incomplete{Reason: describeRefusals(step, u.Refusals, laterRefusals(repository, plan, u.Refusals))}
}

// requireProgress fails for a plan without steps, unless a namespace has completed it.
func requireProgress(plan *migration.Plan) error {
	if slices.ContainsFunc(plan.Namespaces, func(ns migration.Namespace) bool { return ns.Migrated }) {
		return nil
	}
	return &Incomplete{Reason: "No namespace can move to ambient mode as it is."}
}

// WithoutOverlay returns the mesh under an overlay as it would be read by itself, with the same settings and with its idle clients.
func WithoutOverlay(deployed, overlaid *snapshot.Snapshot) *snapshot.Snapshot {
	mesh := *deployed
	mesh.Overrides = overlaid.Overrides
	return idle.Run(&mesh, idle.FindAll(&mesh), idle.Options{})
}

// IsBehind reports whether the mesh under an overlay lacks a step that the manifests have. plan is the plan for that mesh alone.
func IsBehind(repository *delivery.Repository, deployed *snapshot.Snapshot, plan *migration.Plan) bool {
	next := plan.NextSteps()
	if len(next) == 0 {
		return false
	}
	step := &next[len(next)-1]
	if !step.IsCommit() {
		return step.Kind == migration.Install && deployed.Whole() || step.Kind == migration.Switch && len(step.RestartCommands()) > 0
	}
	batch, err := step.Batch()
	return err == nil && awaitsDeployment(repository, batch)
}

// awaitsDeployment reports whether the repository has a step that the cluster lacks. The manifests that it deletes are then missing.
// A step with nothing but such deletions proves nothing, because their sources can be elsewhere.
func awaitsDeployment(repository *delivery.Repository, batch delivery.Batch) bool {
	hasEvidence := false
	for _, change := range batch.Changes {
		place, refusal := repository.Place(change, batch.Suffix)
		isCurrent := refusal == nil && place.File == ""
		isDeleted := refusal != nil && refusal.Undefined && change.Delete
		if !isCurrent && !isDeleted {
			return false
		}
		hasEvidence = hasEvidence || isCurrent
	}
	return hasEvidence
}

// laterRefusals returns the other reasons that would interrupt the migration after the next step. It renders nothing, so it can miss some.
func laterRefusals(repository *delivery.Repository, plan *migration.Plan, known []delivery.Refusal) (refusals []delivery.Refusal) {
	isCreated := map[source.ID]bool{}
	for i := range plan.Steps {
		batch, err := plan.Steps[i].Batch()
		if err != nil {
			break
		}
		for _, change := range batch.Changes {
			_, refusal := repository.Place(change, batch.Suffix)
			hasSameReason := func(other delivery.Refusal) bool { return other.Reason == refusal.Reason }
			if refusal != nil && !isCreated[change.Object] && !slices.ContainsFunc(known, hasSameReason) {
				refusals = append(refusals, *refusal)
			}
			isCreated[change.Object] = isCreated[change.Object] || change.Manifest != ""
		}
	}
	return refusals
}

// listReasons has a line for each reason.
func listReasons(refusals []delivery.Refusal) (text string) {
	const shownReasons = 10
	var reasons []string
	objects := map[string][]string{}
	for _, refusal := range refusals {
		if objects[refusal.Reason] == nil {
			reasons = append(reasons, refusal.Reason)
		}
		objects[refusal.Reason] = append(objects[refusal.Reason], refusal.Object.String())
	}
	for _, reason := range reasons[:min(len(reasons), shownReasons)] {
		text += "\n" + textui.Examples(objects[reason], shownExamples) + ": " + reason
	}
	if len(reasons) > shownReasons {
		text += "\n" + textui.Count(len(reasons)-shownReasons, "other refusal is", "other refusals are") + " not shown."
	}
	return text
}

// describeRefusals shows everything that must change in one run.
func describeRefusals(step *migration.Step, refusals, later []delivery.Refusal) string {
	text := "The next step cannot be written completely: " + step.Title + "." + listReasons(refusals)
	if len(later) > 0 {
		text += "\nLater steps would also be refused:" + listReasons(later)
	}
	isRefused := func(namespace string) bool {
		return slices.ContainsFunc(refusals, func(refusal delivery.Refusal) bool { return refusal.Namespace == namespace })
	}
	if others := slices.DeleteFunc(step.Namespaces(), isRefused); len(others) > 0 {
		text += "\nTo plan only another namespace, add -n " + others[0] + "."
	}
	return text
}
