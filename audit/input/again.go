package input

import (
	"context"
	"io/fs"
	"path/filepath"
	"regexp"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/load"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/audit/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/load/render"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
)

// lastRead is what a repeated comparison needs from Read.
type lastRead struct {
	trials       []render.ValuesTrial
	awaitsTrials func(result.Gap) bool
	unconfirmed  []render.Unconfirmed
	adopted      []render.Adopted
	live         *snapshot.Snapshot
	cache        *load.DocumentCache // nil without values trials
	hasMoves     bool
	renames      []string // see render.RenamedVariables
	renameGaps   []result.Gap
}

// assumptions are those that only a repeated comparison makes.
type assumptions struct {
	moves       bool // see KeepingMovedResources
	gatewayPods bool // see GatewayTrial
}

func (c *comparison) rememberRead() {
	c.last = &lastRead{live: c.live, hasMoves: c.hasMoves}
	if base, head := c.baseRead.summary(), c.headRead.summary(); base != nil && head != nil {
		c.last.trials, c.last.awaitsTrials = render.ValuesTrials(base, head), head.AwaitsValuesTrials
		c.last.renames, c.last.renameGaps = render.RenamedVariables(base, head)
		if c.last.adopted = head.Adopted; len(c.last.trials) > 0 {
			c.last.cache = c.cache
		}
	}
	for _, r := range []*reading{c.baseRead, c.headRead} {
		if summary := r.summary(); summary != nil {
			c.last.unconfirmed = append(c.last.unconfirmed, summary.Unconfirmed...)
		}
	}
}

var globCharacter = regexp.MustCompile(`[*?\[\]{}\\]`)

// Trial repeats the last comparison with another assumption about whether some files are deployed.
type Trial struct {
	Files []string // empty if there is nothing to try
	Read  func(context.Context) (base, head *Mesh, err error)
	// Preview can be nil. It cheaply returns digests of the resources that the files affect in the base and in the head.
	// They are equal only if those include the resources of all changed files. It is not safe for concurrent use.
	Preview func(ctx context.Context, changedFiles []string) (digests [2]string, ok bool)
}

// DeploymentTrials returns two comparisons without paths that might not be deployed, and that can hide a failure.
// The first omits unconfirmed paths from both meshes. A policy can hide only a change to proxy configuration, so proxiesChange
// tells whether such paths count. The second omits from the base the paths that the change starts to deploy.
func (s *Sides) DeploymentTrials(proxiesChange bool) (unconfirmed, adopted Trial) {
	if !s.canReadAgain() {
		return Trial{}, Trial{}
	}
	without, undeployed := s.again(), s.again()
	for _, a := range s.last.adopted {
		adopted.Files, undeployed.Rendering.Undeployed = append(adopted.Files, a.Path), append(undeployed.Rendering.Undeployed, a.Key)
	}
	for _, u := range s.last.unconfirmed {
		if (u.IsOverlay || proxiesChange) && !slices.Contains(unconfirmed.Files, u.Path) {
			pattern := "./" + globCharacter.ReplaceAllString(filepath.ToSlash(u.Path), `\$0`)
			unconfirmed.Files, without.Exclude = append(unconfirmed.Files, u.Path), append(slices.Clip(without.Exclude), pattern)
		}
	}
	unconfirmed.Read, adopted.Read = without.Read, undeployed.Read
	return unconfirmed, adopted
}

// ValuesTrials returns the ways in which the changed charts that no release refers to might be deployed with values files.
// Together, the trials show the effect of the edits whose gaps match awaitsTrials.
func (s *Sides) ValuesTrials() (trials []Trial, awaitsTrials func(result.Gap) bool) {
	if !s.canReadAgain() {
		return nil, nil
	}
	for _, trial := range s.last.trials {
		again := s.again()
		again.Rendering.ValuesTrial = trial
		trials = append(trials, Trial{trial.Files, again.Read, trial.Preview})
	}
	return trials, s.last.awaitsTrials
}

// KeepingMovedResources returns sides whose head keeps the removed resources that might be deployed from a source
// that cannot be read, and the values of renamed variables, with a blocking gap. It returns nil if the last comparison had neither.
func (s *Sides) KeepingMovedResources() *Sides {
	if !s.canReadAgain() || !s.last.hasMoves && len(s.last.renames) == 0 {
		return nil
	}
	again := s.again()
	again.assumes.moves = true
	again.Rendering.Variables = slices.Concat(s.Rendering.Variables, s.last.renames)
	again.SettingsGaps = slices.Concat(s.SettingsGaps, s.last.renameGaps)
	return again
}

// GatewayTrial assumes that another repository installs the pods of the head's Gateways that select no installed gateway.
func (s *Sides) GatewayTrial(head *Mesh) (trial Trial) {
	if !s.canReadAgain() || head.Snapshot == nil {
		return trial
	}
	for i := range head.Snapshot.Gateways {
		if g := &head.Snapshot.Gateways[i]; inventory.LacksGatewayPods(head.Snapshot, g.Ref()) {
			trial.Files = append(trial.Files, g.Source.File)
		}
	}
	again := s.again()
	again.assumes.gatewayPods, trial.Read = true, again.Read
	return trial
}

func (s *Sides) canReadAgain() bool {
	return s.last != nil && !slices.Contains(append([]string{s.Base, s.Head, s.On}, s.Filenames...), load.Stdin)
}

// again returns a copy that prints nothing and does not read the live cluster a second time.
func (s *Sides) again() *Sides {
	again := *s
	again.SkipUnchanged = false
	again.Loaded, again.Notef = func(*load.Result) {}, func(string, ...any) {}
	if live := s.last.live; live != nil {
		again.Live = func(context.Context) (*snapshot.Snapshot, error) { return live, nil }
	}
	return &again
}

// reread reads a side again from a tree. The user has already seen what the side contains.
func (c *comparison) reread(ctx context.Context, r *reading, tree fs.FS) (*reading, error) {
	defer func(loaded func(*load.Result)) { c.Loaded = loaded }(c.Loaded)
	c.Loaded = func(*load.Result) {}
	return c.readTree(ctx, &reading{label: r.label, tree: tree, revision: r.revision, submodules: r.submodules})
}
