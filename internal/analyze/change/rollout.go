package change

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/lists"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
	"github.com/mesh-audit/mesh-audit/internal/trace/reach"
)

// maxRolloutStates limits VerifyOrder. It covers every order of 8 resources, or one order of 257.
const maxRolloutStates = 256

// rolloutSearch looks for an order of steps in which every intermediate state is safe.
type rolloutSearch struct {
	steps     []string // in the preferred order
	safe      func(applied []string) bool
	limit     int
	visited   map[string]bool
	truncated bool
}

// extend completes a safe sequence of steps by backtracking. It returns nil if it finds no way.
func (s *rolloutSearch) extend(applied []string) []string {
	for _, step := range s.steps {
		if slices.Contains(applied, step) {
			continue
		}
		next := append(slices.Clip(applied), step)
		if len(next) == len(s.steps) {
			return next
		}
		state := strings.Join(slices.Sorted(slices.Values(next)), " ")
		if s.visited[state] {
			continue
		}
		if s.truncated = len(s.visited) == s.limit; s.truncated {
			return nil
		}
		if s.visited[state] = true; !s.safe(next) {
			continue
		}
		if order := s.extend(next); order != nil || s.truncated {
			return order
		}
	}
	return nil
}

// VerifyOrder traces requests after every step of a rollout, and updates d. Diff only suggests an order from pairs
// of objects, so it misses dependencies such as a path rewrite and the policy that allows the new path.
func VerifyOrder(ctx context.Context, base, head Side, d *result.Diff, o Options) error {
	steps, restarts := preferredOrder(d)
	isOneStep := len(d.Inputs) < 2 && d.Summary.ToAmbient == 0
	if isOneStep || d.Order.Unsafe != "" || base.Mesh == nil || head.Mesh == nil {
		return nil
	}
	a, err := Analyze(ctx, base, head, CompareConfig(base, head), o)
	if err != nil {
		return err
	}
	err = a.checkRestartOrder(ctx, d)
	if err != nil || d.Order.Unsafe != "" || len(steps) < 2 {
		return err
	}
	check := &stateCheck{Analysis: a}
	search := &rolloutSearch{steps: steps, visited: map[string]bool{}}
	search.safe = func(applied []string) bool { return check.isSafe(ctx, a.partialMesh(applied)) }
	if d.Summary.Proxies <= maxOrderProxies {
		search.limit = maxRolloutStates
	}
	unverified := func(reason string) {
		d.Gaps = append(d.Gaps, effect.Unknown("unverified-order", result.Ref{},
			effect.Problem("cannot confirm a safe order for applying the changed resources: %s.", effect.Wording(reason)).
				Explain("%s", effect.Wording(check.example)).
				Next("Split the change into smaller changes and check each one.")))
		d.Order.Steps = nil
	}
	switch order := search.extend(nil); {
	case check.err != nil:
		return check.err
	case order != nil:
		if len(d.Order.Steps) > 0 || !slices.Equal(order, search.steps) {
			d.Order.Steps = stepsFor(d.Inputs, append(order, restarts...))
		}
	case search.limit == 0:
		unverified(fmt.Sprintf("the mesh has more than %d proxies", maxOrderProxies))
	case search.truncated:
		unverified(fmt.Sprintf("mesh-audit stopped searching for a safe order after it checked %d combinations of old and new resources",
			search.limit))
	case check.unknown:
		unverified("mesh-audit cannot predict the outcome of some requests while the change is only partly applied")
	default:
		d.Order.Unsafe = "the changed resources depend on each other. " + check.example +
			" Split the change so that both the old and the new requests work during the rollout."
	}
	return nil
}

// stateCheck traces requests through intermediate states, and remembers why it rejected them.
type stateCheck struct {
	*Analysis
	example string // a sentence about the first temporary regression
	unknown bool   // a state was rejected without a proven regression
	err     error
	// ignores selects findings that do not count. It can be nil.
	ignores func(*finding) bool
}

func (c *stateCheck) isSafe(ctx context.Context, state *mesh.Mesh) bool {
	if c.err != nil {
		return false
	}
	partial := c.newNetwork(state, nil)
	findings, gaps, err := c.compare(ctx, partial, withoutCauses, "verifying the apply order", reach.Options{})
	if c.err = err; err != nil {
		return false
	}
	unknown := slices.ContainsFunc(gaps, func(g result.Gap) bool { return g.Blocking() })
	for _, f := range findings {
		alsoInHead := func(head *finding) bool {
			return head.Fate == f.Fate && isRegression(&head.CallChange) && head.destination() == f.destination()
		}
		admittedInHead := func(head *finding) bool { return head.Admitted() && head.destination() == f.destination() }
		switch {
		case c.ignores != nil && c.ignores(f):
		case f.Fate == result.CallUnjudged:
			unknown = true
		case isRegression(&f.CallChange) && !slices.ContainsFunc(c.findings, alsoInHead):
			if c.example == "" {
				c.example = fmt.Sprintf("While the change is only partly applied, "+
					"requests to %s%s have this outcome: %s.", f.Call.Host, f.Call.Path, f.After.Text)
			}
			return false
		case f.Admitted() && !slices.ContainsFunc(c.findings, admittedInHead):
			c.example = cmp.Or(c.example, fmt.Sprintf("While the change is only partly applied, "+
				"requests to %s%s that should be denied are allowed.", f.Call.Host, f.Call.Path))
			return false
		}
	}
	c.unknown = c.unknown || unknown
	return !unknown
}

// preferredOrder returns the IDs of all inputs, starting with the suggested steps.
// Edits that only replace pods are separate, because they change no intermediate state.
func preferredOrder(d *result.Diff) (steps, restarts []string) {
	for _, step := range d.Order.Steps {
		steps = append(steps, step.Input)
	}
	for i := range d.Inputs {
		in := &d.Inputs[i]
		steps = lists.AppendNew(steps, in.ID)
		if effect.OnlyReplacesPods(in) {
			restarts = append(restarts, in.ID)
		}
	}
	return slices.DeleteFunc(steps, func(id string) bool { return slices.Contains(restarts, id) }), restarts
}

func stepsFor(inputs []result.Input, order []string) (steps []result.Step) {
	for _, id := range order {
		switch in := &inputs[slices.IndexFunc(inputs, func(in result.Input) bool { return in.ID == id })]; {
		case in.Kind != result.InputObject || in.Change == result.InputUnread:
		case in.Head.IsZero():
			steps = append(steps, result.Step{Input: id, Do: "delete"})
		default:
			steps = append(steps, result.Step{Input: id, Do: "apply"})
		}
	}
	return steps
}
