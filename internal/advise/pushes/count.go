package pushes

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/load/pushlog"
)

// attribution is the causes of one push.
type attribution struct {
	shares                  []share
	isShared, hasDebugLines bool
}

// share is the part of a push that one effect accounts for.
type share struct {
	effect     *effect
	changes    float64
	weight     float64 // how often the effect's price applies
	isEstimate bool
}

func (r *resolver) attribute(p *pushlog.Push) *attribution {
	a := &attribution{}
	if p.Forced || p.Keys == 0 {
		a.shares = []share{{effect: r.withoutResource(p), changes: 1, weight: 1}}
		return a
	}
	triggers := p.Triggers()
	a.hasDebugLines = len(triggers) > 0
	changes := map[pushlog.Key]float64{}
	secrets := 0.0
	for _, key := range triggers {
		if key.Kind == kindSecret && changes[key] == 0 {
			secrets++
		}
		changes[key]++
	}
	hasEndpoints := p.Keys > len(changes)
	for _, key := range triggers {
		e, weight := r.effectOf(key), 1.0
		if key.Kind == kindSecret {
			weight = 0
			if hasEndpoints {
				weight = 1 / secrets
			}
		}
		if e.isAmbient && !r.omitsAmbientSizes(p) {
			weight = 0
		}
		a.shares = append(a.shares, share{effect: e, changes: 1, weight: weight / changes[key]})
	}

	named := r.effectOf(r.namedKey(p, triggers))
	estimate := float64(p.Keys)
	// A change of a headless Service or of a DNS ServiceEntry's endpoints has two keys. Before Istio 1.31, the two events
	// of a ServiceEntry or a TCP Service have the same key.
	hasTwoKeys := named.headless && (!p.Legacy || !p.HasRepeats || named.onlyHTTP) || named.usesDNS && !p.Legacy
	if hasTwoKeys {
		estimate = max(1, estimate/2)
	}
	a.isShared = estimate > 1
	if slices.ContainsFunc(a.shares, func(s share) bool { return s.effect == named }) {
		return a
	}
	// istiod names one of K resources at random. Counting it K times is right on average.
	s := share{effect: named, changes: estimate, weight: estimate, isEstimate: true}
	isLoneSecret := named.basis == withEndpoints && p.Keys == 1
	if isLoneSecret || named.isAmbient && !r.omitsAmbientSizes(p) {
		s.weight = 0
	}
	a.shares = append(a.shares, s)
	return a
}

// omitsAmbientSizes reports whether the log lacks the sizes of the workloads that a push sends.
// Before Istio 1.31, pushDeltaXds logs only full pushes.
func (r *resolver) omitsAmbientSizes(p *pushlog.Push) bool {
	return p.Legacy && !p.Full || !r.isMeasured()
}

// namedKey corrects the kind of a legacy line about endpoints.
func (r *resolver) namedKey(p *pushlog.Push, triggers []pushlog.Key) pushlog.Key {
	key := p.Named
	if !p.Legacy || key.Kind != kindService || slices.Contains(triggers, key) {
		return key
	}
	// Another resource can be the reason for a full push. The service's other lines then show what it usually does.
	balance, hasLines := r.legacyBalance[key]
	if !hasLines {
		balance = r.legacyBalance[pushlog.Key{}]
	}
	if !p.Full || len(triggers) > 0 || p.Keys > 1 && balance < 0 {
		key.Kind = kindEndpoints
	}
	return key
}

// legacyBalance returns, for each service and under the zero key for all, its certain service changes less its certain endpoint changes.
func legacyBalance(log *pushlog.Log) map[pushlog.Key]int {
	balance := map[pushlog.Key]int{}
	for p, n := range log.Pushes {
		if !p.Legacy || p.Named.Kind != kindService || p.Full && p.Keys > 1 {
			continue
		}
		if !p.Full {
			n = -n
		}
		balance[p.Named] += n
		balance[pushlog.Key{}] += n
	}
	return balance
}
