package verdict

import (
	"context"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/lint"
	"github.com/mesh-audit/mesh-audit/internal/analyze/precedence"
	"github.com/mesh-audit/mesh-audit/internal/decide/accept"
	"github.com/mesh-audit/mesh-audit/internal/decide/gate"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/load/input"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/internal/resource/edits"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

const unknownAgeCode result.GapCode = "unknown-age"

// compare keeps the names of competing resources from deciding the verdict. If the verdict depends on which is older,
// it returns a report that does not fail, with a blocking gap.
func (o Options) compare(ctx context.Context, base, head *input.Mesh) (*result.Diff, error) {
	o.listeners = &audit.ListenerCache{}
	byName, err := o.compareWhenReady(ctx, base, head)
	neverFails := len(o.Conditions) > 0 && !gate.CanFail(o.Conditions)
	if err != nil || base.Snapshot == nil || head.Snapshot == nil || neverFails {
		return byName, err
	}
	contest := precedence.Find(base.Snapshot, head.Snapshot, byName)
	first := o.severityOf(byName)
	if o.IsProbe && first == result.GateFailed && hasUncontestedFailure(byName, contest) && !edits.NoShortcuts {
		return byName, nil
	}
	if !keepsListeners(contest) {
		o.listeners = nil
	}
	unreported, omitsRules := o.forResultOnly(byName)
	needsDetails := first == result.GateFailed || omitsRules // after a failure, the other order's report is shown
	for _, order := range contest.Orders() {
		other, err := unreported.compareInOrder(ctx, base, head, order, byName)
		if err == nil && needsDetails && disagree(first, o.severityOf(other)) {
			other, err = o.compareInOrder(ctx, base, head, order, byName)
		}
		if err != nil {
			return nil, err
		}
		if !disagree(first, o.severityOf(other)) {
			continue
		}
		better, worse := byName, other
		if first == result.GateFailed {
			better, worse = other, byName
		}
		better.Gaps = append(better.Gaps, o.unknownAgeGap(contest, worse))
		o.applyAccepted(better, head)
		return better, nil
	}
	return byName, nil
}

// disagree reports whether the results of two orders differ. If the first is incomplete, a second that passes adds nothing.
func disagree(first, second result.GateResult) bool {
	return first != second && (first == result.GateFailed || second != result.GatePassed)
}

// forResultOnly returns the options for a comparison of the same edits whose report is not shown.
// With 1,000 services and three other orders, this and the shared listeners save a fifth of the CPU time.
func (o Options) forResultOnly(d *result.Diff) (_ Options, omitsRules bool) {
	o.hidesOrder = true
	deciding := gate.DecidingRules(d.Inputs, o.Conditions)
	if deciding == nil || edits.NoShortcuts {
		return o, false
	}
	if o.Lint.Rules == nil {
		o.Lint.Rules = lint.Rules
	}
	o.Lint.Rules = slices.DeleteFunc(slices.Clone(o.Lint.Rules), func(r *lint.Rule) bool { return !slices.Contains(deciding, r.ID) })
	return o, true
}

// keepsListeners reports whether every order can use the listeners of the first prediction.
func keepsListeners(contest *precedence.Contest) bool {
	return !slices.ContainsFunc(contest.Pairs, func(pair [2]result.Ref) bool {
		return !(edits.KeptBy[pair[0].Kind] & edits.KeptBy[pair[1].Kind]).Has(edits.InboundCache)
	})
}

// hasUncontestedFailure reports whether a request fails only because of edits to resources that compete with no other.
func hasUncontestedFailure(d *result.Diff, contest *precedence.Contest) bool {
	competing := sets.New[snapshot.Key]()
	for _, pair := range contest.Pairs {
		competing.Insert(inventory.KeyOf(pair[0]), inventory.KeyOf(pair[1]))
	}
	uncontested := sets.New[string]()
	for i := range d.Inputs {
		if !competing.Has(inventory.KeyOf(d.Inputs[i].Ref())) {
			uncontested.Insert(d.Inputs[i].ID)
		}
	}
	isCompeting := func(why result.Cause) bool { return competing.Has(inventory.KeyOf(why.Object)) }
	return slices.ContainsFunc(d.Unaccepted().Calls, func(c result.CallChange) bool {
		return effect.IsLost(&c) && len(c.Causes) > 0 && uncontested.HasAll(c.Causes...) && !slices.ContainsFunc(c.Why, isCompeting)
	})
}

// severityOf is like resultOf, but a mere difference passes.
func (o Options) severityOf(d *result.Diff) result.GateResult {
	outcome := o.resultOf(d)
	if len(o.Conditions) == 0 && outcome == result.GateFailed && gate.FailingRequests(d.Unaccepted()) == 0 {
		return result.GatePassed
	}
	return outcome
}

// compareInOrder gives the edits the digests that they have in byName, because acceptance files must not depend on assumed times.
func (o Options) compareInOrder(ctx context.Context, base, head *input.Mesh, order precedence.Order,
	byName *result.Diff,
) (*result.Diff, error) {
	datedBase, datedHead := *base, *head
	datedBase.Snapshot = order.Apply(base.Snapshot)
	datedHead.Snapshot = order.Apply(head.Snapshot)
	d, err := o.compareWhenReady(ctx, &datedBase, &datedHead)
	if err != nil {
		return nil, err
	}
	digests := map[result.Ref]string{}
	for i := range byName.Inputs {
		digests[byName.Inputs[i].Ref()] = byName.Inputs[i].Digest
	}
	for i := range d.Inputs {
		if in := &d.Inputs[i]; in.Kind == result.InputObject {
			in.Digest = digests[in.Ref()]
		}
	}
	o.applyAccepted(d, head)
	return d, nil
}

func (o Options) unknownAgeGap(contest *precedence.Contest, worse *result.Diff) result.Gap {
	pair := likeliestPair(contest.Pairs, worse)
	problem := describeTrial(gate.Decide(worse, o.Conditions))
	if lost := gate.Hosts(worse.Unaccepted(), effect.IsLost); len(lost) > 0 {
		problem = "requests to " + textui.Examples(sets.List(lost), 3) + " fail"
	}
	name := func(ref result.Ref) string {
		return strings.Split(ref.Kind, ".")[0] + " " + ref.Namespace + "/" + ref.Name
	}
	gap := effect.Unknown(unknownAgeCode, pair[0],
		effect.Problem("the result depends on whether %s or %s is older.", name(pair[0]), name(pair[1])).
			Explain("They compete, and Istio prefers the older resource, but the manifests have no creation times. In one order, %s.",
				effect.Wording(problem)).
			Next("Remove the conflict, or add --on with the cluster or its snapshot."))
	gap.Blocks = result.BlocksAll
	if gate.Decide(worse, gate.Listed(o.Conditions)).Result == result.GatePassed { // an implied condition makes no check incomplete
		gap.Blocks = ""
	}
	gap.Digest = accept.TrialDigest(gap.Code, worse)
	return gap
}

// likeliestPair returns the pair that best explains a report's changed requests. An edit alone is weaker evidence.
func likeliestPair(pairs [][2]result.Ref, d *result.Diff) [2]result.Ref {
	weights := map[snapshot.Key]int{}
	causes := sets.New[string]()
	for i := range d.Calls {
		causes.Insert(d.Calls[i].Causes...)
		for _, why := range d.Calls[i].Why {
			weights[inventory.KeyOf(why.Object)] = 2
		}
	}
	for i := range d.Inputs {
		key := inventory.KeyOf(d.Inputs[i].Ref())
		weights[key]++
		if causes.Has(d.Inputs[i].ID) {
			weights[key] += 2
		}
	}
	weightOf := func(pair [2]result.Ref) int {
		return weights[inventory.KeyOf(pair[0])] + weights[inventory.KeyOf(pair[1])]
	}
	return slices.MaxFunc(pairs, func(a, b [2]result.Ref) int { return weightOf(a) - weightOf(b) })
}

// dependsOnAge reports whether a report can be for another order than that of the meshes.
func dependsOnAge(d *result.Diff) bool {
	return slices.ContainsFunc(d.Gaps, func(g result.Gap) bool { return g.Code == unknownAgeCode })
}
