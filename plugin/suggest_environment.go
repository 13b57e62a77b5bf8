package plugin

import (
	"cmp"
	"context"

	"github.com/mesh-audit/mesh-audit/internal/advise/delivery"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/load/input"
	"github.com/mesh-audit/mesh-audit/plugin/internal/update"
)

// openTarget opens the repository of --update, and checks that the data belongs to the environment that it changes.
func (f *suggestFlags) openTarget(ctx context.Context, g *global, in *input.Mesh) (*delivery.Repository, error) {
	request := f.updateInput(g, in)
	repository, err := update.Open(ctx, f.target, request, f.AddOnly)
	if err != nil {
		return nil, err
	}
	f.environment, err = update.EnvironmentOf(repository, request)
	if err != nil {
		return nil, err
	}
	err = f.checkOrigin(g, f.environment, in)
	if err != nil || f.DeclaredOnly {
		return repository, err
	}
	if f.environment.Name != g.sources.Environment {
		// Only the target selects this environment, but its check will read the saved traffic too.
		f.Traffic, err = f.environment.WithSavedTraffic(f.Traffic)
	}
	f.environment.MatchSecretHosts(repository, f.Traffic, f.deployed)
	return repository, err
}

// checkOrigin refuses the data of another environment, unless the flags confirm it.
func (f *suggestFlags) checkOrigin(g *global, environment *update.Environment, in *input.Mesh) error {
	origin := update.Origin{
		Context: cmp.Or(g.context, f.traffic.server.context), HasContextFlag: f.input.flags.Changed("context"),
		IsTrafficOfContext: f.traffic.server.context != "", Observed: f.observed, Recent: f.recent,
	}
	if f.input.flags.Changed("environment") {
		origin.Environment = g.sources.Environment
	}
	isSnapshotOfSettings := g.sources.On != "" && !g.sources.Cluster && !f.input.flags.Changed("on")
	if !isSnapshotOfSettings {
		origin.Mesh = cmp.Or(f.deployed, in.Snapshot)
	}
	note, err := environment.CheckOrigin(origin)
	if note != "" {
		g.notef("%s", note)
	}
	return err
}

// checkSavedFile keeps --save-traffic from adding another cluster's traffic to the file of an environment,
// and a Secret's value to any file that can be committed.
func (f *suggestFlags) checkSavedFile(ctx context.Context, g *global, in *input.Mesh) error {
	if f.saveTraffic == "" || f.input.Demo != "" {
		return nil
	}
	request := f.updateInput(g, in)
	environment, isListed, err := update.EnvironmentOfTraffic(ctx, request, f.saveTraffic)
	if err != nil {
		return usageError("--save-traffic: %w", err)
	}
	if environment == nil {
		return nil
	}
	if f.target == nil { // otherwise, openTarget reads the repository
		f.environment = environment
		err = environment.PrepareToSave(ctx, request, f.Traffic, f.deployed)
	}
	if err != nil {
		return usageError("--save-traffic: cannot check the data for the values of Secrets: %w. Fix that, or save it outside the repository", err)
	}
	isCheckedByTarget := f.target != nil && environment.Name == g.sources.Environment // openTarget has more evidence
	if !isListed || isCheckedByTarget {
		return nil
	}
	err = f.checkOrigin(g, environment, in)
	if err != nil {
		return usageError("--save-traffic: %w", err)
	}
	return nil
}

// supplyCheck saves the traffic data for the check of what --update has written, and says what that check still lacks.
func (f *suggestFlags) supplyCheck(ctx context.Context, g *global, written *delivery.Update) error {
	if f.AddOnly {
		return nil
	}
	run := update.Run{Export: f.traffic.export, TrafficFiles: f.traffic.files, Version: version()}
	notes, err := f.environment.SupplyCheck(ctx, written, run)
	if !g.quiet {
		p := textui.New(g.streams.ErrOut, g.width(), false)
		for _, note := range notes {
			p.Text(note.Text)
			p.Indent().Indent().Code(note.Code)
		}
	}
	return err
}

func (f *suggestFlags) warnOfSecretHosts(g *global) {
	if warning := f.environment.WarningAfter(f.written); warning != "" {
		g.notef("warning: %s", warning)
	}
}
