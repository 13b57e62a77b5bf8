package suggest

import (
	"slices"
	"sync"

	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// proposer turns drafts into verified and measured proposals.
type proposer struct {
	*drafter
	verifier *verifier
	risks    *riskAssessor
	verified []*draft
	earlier  earlierFailures
	// isCorrected is true once tracing has rejected a draft, or has added a host to one.
	isCorrected bool
	// sameSizes has the proposals, and more Sidecars for idle pods. It can be nil.
	sameSizes *audit.Computation
}

func newProposer(r *invocation, ev *evidence, omitted omissions) *proposer {
	return &proposer{
		drafter:  &drafter{invocation: r, requirements: newRequirements(ev, omitted)},
		verifier: newVerifier(r, ev),
		risks:    newRiskAssessor(ev.baseline, !r.NoHostNames),
	}
}

// verification is what a Sidecar must keep unchanged.
type verification int

const (
	configurationOnly verification = iota // enough for Sidecars that are only measured
	configurationAndRequests
)

// proposeSidecars drafts, verifies, measures and selects the Sidecars.
func (p *proposer) proposeSidecars(depth verification) error {
	if err := p.begin("drafting Sidecars"); err != nil {
		return err
	}
	all, err := p.drafts()
	if err != nil {
		return err
	}
	for _, d := range all {
		d.acknowledge(p.earlier)
	}
	p.recordOrigins(all)
	applied, err := p.verify(all, depth)
	if err != nil {
		return err
	}
	drafts := slices.DeleteFunc(slices.Clone(all), isRejected)
	if len(drafts) > 0 && depth == configurationAndRequests {
		objections, err := p.traceRequests(drafts, applied)
		if err != nil {
			return err
		}
		again := p.answerObjections(objections, drafts)
		p.isCorrected = p.isCorrected || again || slices.ContainsFunc(drafts, isRejected)
		if again {
			return p.proposeSidecars(depth)
		}
	}
	if p.Canary == "" && p.undoRejectedSplits(all) {
		return p.proposeSidecars(depth)
	}
	p.verified = slices.DeleteFunc(all, isRejected)
	if err := p.chooseDeliverable(p.measure(p.verified, applied.Audit)); err != nil {
		return err
	}
	p.keepPrediction(applied, drafts)
	return nil
}

// keepPrediction takes the mesh with some drafts, of which the report can have fewer.
func (p *proposer) keepPrediction(withDrafts *audit.Computation, drafts []*draft) {
	if len(p.report.Proposals) == len(drafts) {
		p.report.applied = func() (*audit.Computation, error) { return withDrafts, nil }
		return
	}
	p.predictFrom(withDrafts)
	isProposed := map[snapshot.Key]bool{}
	for _, s := range p.report.proposedSidecars() {
		isProposed[s.Key()] = true
	}
	if !slices.ContainsFunc(drafts, func(d *draft) bool { return !isProposed[d.sidecar.Key()] && !d.splitsOnlyIdlePods() }) {
		p.sameSizes = withDrafts
	}
}

// predictFrom makes the report predict its proposals on first use, starting from a mesh that differs only in its Sidecars.
func (p *proposer) predictFrom(similar *audit.Computation) {
	p.sameSizes = nil
	p.report.applied = sync.OnceValues(func() (*audit.Computation, error) {
		config := withSidecars(p.config(), p.report.proposedSidecars())
		return similar.Change(p.snap.WithCluster(p.home.RemoteName(), config), nil)
	})
}

// splitsOnlyIdlePods reports a draft that changes no running proxy. A namespace's first Sidecar can change its gateways (TRAP-3).
func (d *draft) splitsOnlyIdlePods() bool {
	return d.isSplit() && d.target.applied != nil && d.runningProxy() == nil
}

// traceRequests rejects the drafts that change a known request, and returns diff's objections.
func (p *proposer) traceRequests(drafts []*draft, applied *audit.Computation) ([]objection, error) {
	wait := p.startAhead(p.prepareLevels)
	defer wait()
	if err := p.verifyRequests(drafts, applied); err != nil {
		return nil, err
	}
	return p.verifier.objections(applied)
}

func (r *Report) proposedSidecars() (list []sidecar) {
	for i := range r.Proposals {
		list = append(list, r.Proposals[i].sidecar)
	}
	return list
}
