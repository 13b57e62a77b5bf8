package accept

import (
	"slices"
	"strconv"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// earlierEdits is a comparison with the inputs that releases before snapshot format 15 listed. Their files store digests of those.
// They had no input for a Canary, or for an added or removed Rollout, and listed synthesized resources if nothing else changed.
type earlierEdits struct {
	*result.Diff
	substitutes map[string][]string // for each current input that they did not list, the IDs that can appear in its place
}

func earlierEditsOf(d *result.Diff) *earlierEdits {
	var written, synthesized []result.Input
	isSynthesized := map[result.Ref]bool{}
	replicaSets := map[string]*result.GeneratedEdit{} // the new version, by the ID of the Rollout
	for i := range d.Generated {
		g := &d.Generated[i]
		in := g.Input
		in.ID = "g" + strconv.Itoa(i)
		if g.Assumed {
			synthesized = append(synthesized, in)
			isSynthesized[in.Ref()] = true
		} else {
			written = append(written, in)
		}
		if g.Assumed && g.Head.Kind == "ReplicaSet" {
			replicaSets[g.ID] = g
		}
	}
	var editedRollouts, restartedRollouts []result.Input
	for _, in := range d.Inputs {
		switch kind := in.Ref().Kind; {
		case effect.IsRolloutKind(kind) && in.Change == "changed" && replicaSets[in.ID] != nil:
			in.Base.Kind = effect.Rollout
			in.Head.Kind = effect.Rollout
			in.Digest = replicaSets[in.ID].Digest
			if len(in.Fields) > 0 {
				editedRollouts = append(editedRollouts, in)
			} else {
				restartedRollouts = append(restartedRollouts, in)
			}
		case effect.IsGenerator(kind), kind == "Endpoints", !in.DigestOf.IsZero():
		case !isSynthesized[in.Ref()] || !in.Parameters.IsZero():
			written = append(written, in)
		}
	}
	inputs := slices.Concat(written, editedRollouts)
	editsServiceName := slices.ContainsFunc(d.Inputs, func(in result.Input) bool {
		return in.Head.Kind == "StatefulSet" && !in.DigestOf.IsZero()
	})
	if len(written) == 0 {
		inputs = append(inputs, restartedRollouts...)
	}
	if len(inputs) == 0 && !editsServiceName {
		inputs = synthesized
	}
	return newEarlierEdits(d, inputs)
}

func newEarlierEdits(d *result.Diff, inputs []result.Input) *earlierEdits {
	earlier := *d
	earlier.Inputs = inputs
	earlier.Generated = nil
	e := &earlierEdits{Diff: &earlier, substitutes: map[string][]string{}}
	isListed := map[string]bool{}
	for i := range inputs {
		isListed[inputs[i].ID] = true
	}
	for i := range d.Inputs {
		if id := d.Inputs[i].ID; !isListed[id] {
			e.substitutes[id] = nil
		}
	}
	for i := range d.Generated {
		g := &d.Generated[i]
		if id := "g" + strconv.Itoa(i); isListed[id] && g.Digest != "" {
			e.substitutes[g.ID] = append(e.substitutes[g.ID], id)
		}
	}
	return e
}

// outcomes returns the stored outcomes that cover a request which one of the unlisted inputs causes.
func (e *earlierEdits) outcomes(c *result.CallChange) []string {
	earlier := *c
	earlier.Causes = nil
	for _, id := range c.Causes {
		if substitutes, isUnlisted := e.substitutes[id]; isUnlisted {
			earlier.Causes = append(earlier.Causes, substitutes...)
			earlier.Together = true // any of them could be named
		} else {
			earlier.Causes = append(earlier.Causes, id)
		}
	}
	if !earlier.Together || len(earlier.Causes) == 0 {
		return nil
	}
	earlier.Suspects = slices.Concat(c.Suspects, earlier.Causes)
	return acceptedOutcomes(e.Diff, &earlier)
}
