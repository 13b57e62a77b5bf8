package migration

import (
	"encoding/json"
	"errors"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/resource/credential"
)

// ErrMaskedCredential reports a step that would deploy a mask instead of a credential.
var ErrMaskedCredential = errors.New("the step copies or edits a policy with a credential, which the snapshot masks. " +
	"Plan from the cluster or the manifests")

// HasMask reports whether a step's resources or commands contain a mask, so that they must not be deployed.
func (s *Step) HasMask() bool {
	return credential.HasMask(toJSON([]any{s.Apply, s.Patch, s.Commands, s.Undo}))
}

// Unmask puts the credentials into the resources and commands of the steps, for deployment.
func (p *Plan) Unmask(known *credential.Known) {
	for i := range p.Steps {
		s := &p.Steps[i]
		if !s.HasMask() {
			continue
		}
		s.Snapshot = "" // it could not print the step again
		s.Apply = unmaskEach(known, s.Apply)
		for j := range s.Patch {
			patch := &s.Patch[j]
			patch.MergePatch = unmask(known, patch.MergePatch)
			patch.previousSpec = unmask(known, patch.previousSpec)
		}
		for _, origin := range s.copies {
			for j := range origin.originals {
				origin.originals[j].Copied = unmask(known, origin.originals[j].Copied)
			}
		}
		s.Commands = unmaskCommands(known, s.Commands)
		s.Undo = unmaskCommands(known, s.Undo)
	}
}

func unmask[T any](known *credential.Known, value T) T {
	var out T
	text := known.RevealJSON([]byte(toJSON(value)))
	if text == nil || json.Unmarshal(text, &out) != nil {
		return value
	}
	return out
}

func unmaskEach(known *credential.Known, resources []object) []object {
	resources = slices.Clone(resources)
	for i := range resources {
		resources[i] = unmask(known, resources[i])
	}
	return resources
}

// unmaskCommands edits JSON in single quotes. A masked value never contains a quote.
func unmaskCommands(known *credential.Known, commands []string) []string {
	commands = slices.Clone(commands)
	for i, command := range commands {
		if text := known.RevealJSON([]byte(command)); text != nil {
			commands[i] = string(text)
		}
	}
	return commands
}

// OmitMaskedChanges removes the changes of each step that has a mask, for a report. A part of a step could be unsafe to apply.
func (p *Plan) OmitMaskedChanges() {
	const instead = "# This step has a policy with a credential, so reports omit its changes. Use -o yaml or --update."
	for i := range p.Steps {
		if s := &p.Steps[i]; s.HasMask() {
			s.Apply, s.Patch, s.Delete = []object{}, []Patch{}, []Target{}
			s.Commands, s.Undo = []string{instead}, []string{instead}
			s.Snapshot = ""
		}
	}
}
