package render

import (
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// Comparison has the settings that both sides of a comparison share.
type Comparison struct {
	// Preview makes the files a part of both meshes, so that only the other options describe the change.
	Preview bool
	// SkipUnchanged makes loading return ErrUnchanged if two Git revisions have the same input and settings.
	SkipUnchanged bool
	// BaseIsCheckout and HeadIsCheckout report that the side is a directory in which only the named paths are read.
	BaseIsCheckout, HeadIsCheckout bool
	// InheritsInject reports that the injected namespaces were listed for another cluster, so the input can lack them.
	InheritsInject bool
	// HasSiblings reports that the command also checks other environments.
	HasSiblings bool
	// UncheckedEnvironments returns the inputs of the environments that are new, or that --environment omits. It is nil with -f or -k.
	UncheckedEnvironments func() []Options
	// HeadEnvironments returns the inputs of all environments in the head's settings. It is nil with -f or -k.
	HeadEnvironments func() map[string]Options
	// Exemptions returns those of all environments. It is nil if the command line selects the input.
	Exemptions func() []Exemption
	// KeepsMoves keeps the removed resources that might be deployed from a source that cannot be read, with a blocking gap.
	KeepsMoves bool
	// Trial and HookPhase are zero in the first reading.
	Trial     Trial
	HookPhase HookPhase
}

// Assumption is another guess about what is deployed.
type Assumption int

// The assumptions of trials.
const (
	SameInput          Assumption = iota
	WithValues                    // the changed charts that no release refers to use values files
	WithoutOverlays               // the unconfirmed overlays are in neither mesh
	WithoutUnconfirmed            // no unconfirmed path is in either mesh
	WithoutAdopted                // the paths that the change starts to deploy are not in the base
	WithGatewayPods               // another repository installs the pods of the Gateways that select no installed gateway
	WithMoves                     // see KeepsMoves; renamed variables also keep their values, and new overlays are not deployed
)

// Trial repeats a comparison under an assumption about some files.
type Trial struct {
	Assumes   Assumption
	Files     []string
	Variables []string     // KEY=VALUE
	Gaps      []result.Gap // of the head

	undeployed []string // see Adopted.Key
	valuesTrial
}

// OmitsFiles reports whether the trial removes its files from both meshes.
func (t Trial) OmitsFiles() bool {
	return t.Assumes == WithoutOverlays || t.Assumes == WithoutUnconfirmed || t.Assumes == WithMoves
}

// Trials returns the trials for the files of two sides. A side that does not consist of manifests is empty.
func Trials(base, head *Summary) []Trial {
	adopted := Trial{Assumes: WithoutAdopted}
	for _, a := range head.Adopted {
		adopted.Files, adopted.undeployed = append(adopted.Files, a.Path), append(adopted.undeployed, a.Key)
	}
	union := func(a, b []string) []string { return slices.Concat(a, effect.Unmatched(b, a, strings.Clone)) }
	return append(valuesTrials(base, head), Trial{Assumes: WithoutOverlays, Files: union(base.overlays, head.overlays)},
		Trial{Assumes: WithoutUnconfirmed, Files: union(base.unconfirmed, head.unconfirmed)}, adopted)
}
