package update

import (
	"context"

	"github.com/mesh-audit/mesh-audit/internal/advise/delivery"
	"github.com/mesh-audit/mesh-audit/internal/load/settings"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic/savedtraffic"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// MatchSecretHosts relates the observed hosts to the hosts with variables in the manifests, and prepares Redact.
// Both seen and deployed can be nil.
func (e *Environment) MatchSecretHosts(repository *delivery.Repository, seen *traffic.Seen, deployed *snapshot.Snapshot) {
	if seen == nil {
		return
	}
	e.secrets = repository.MatchSecretHosts(delivery.HostEvidence{
		Traffic: seen, Deployed: deployed,
		Specified: settings.ValuesByPlaceholder(e.input.Rendering.Variables), Committed: settings.ValuesByPlaceholder(e.own.Values("var")),
	})
}

// FillSavedHosts applies --var to the placeholders of saved traffic, for a run that prints manifests instead of writing them.
// It returns the values that must not be printed. seen can be nil.
func FillSavedHosts(in Input, seen *traffic.Seen) delivery.Secrets {
	if seen == nil || len(in.Rendering.Variables) == 0 {
		return delivery.Secrets{}
	}
	return delivery.FillSavedHosts(seen, settings.ValuesByPlaceholder(in.Rendering.Variables))
}

// PrepareToSave reads the repository and calls MatchSecretHosts, for a run that saves the environment's traffic but updates no manifest.
func (e *Environment) PrepareToSave(ctx context.Context, in Input, seen *traffic.Seen, deployed *snapshot.Snapshot) (err error) {
	e.input = in
	e.own, err = e.all.Select(e.Name)
	if err != nil {
		return err
	}
	repository, err := Open(ctx, delivery.Everywhere(), in, true)
	if err != nil {
		return err
	}
	defer repository.Close()
	found := repository.Environments()
	e.repository = &found
	e.MatchSecretHosts(repository, seen, deployed)
	return nil
}

// Redact replaces the values of Secrets in traffic data, or returns an error.
func (e *Environment) Redact(data *savedtraffic.File) error { return e.secrets.Redact(data) }

// WarningAfter lists the written hosts that might contain the value of a Secret, or returns "". Both e and written can be nil.
func (e *Environment) WarningAfter(written *delivery.Update) string {
	if e == nil {
		return ""
	}
	return e.secrets.WarningAfter(written)
}
