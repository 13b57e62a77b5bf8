package pushes

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/load/pushlog"
)

// share is the part of some equal pushes that one effect accounts for.
type share struct {
	effect *effect
	weight float64 // how often the effect's price applies to each push
	pushes int
}

// count attributes n equal pushes to their causes.
func (r *resolver) count(p *pushlog.Push, n int) (shares []share) {
	w := r.Workload
	w.pushes += n
	w.isLegacy = w.isLegacy || p.Legacy
	add := func(e *effect, changes, weight float64) {
		e.changes += changes * float64(n)
		e.cause.changes += changes * float64(n)
		e.cause.lines += n
		shares = append(shares, share{e, weight, n})
	}
	if p.Forced || p.Keys == 0 {
		add(r.withoutResource(p), 1, 1)
		return shares
	}
	triggers := p.Triggers()
	w.hasDebugLines = w.hasDebugLines || len(triggers) > 0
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
		add(e, 1, weight/changes[key])
	}

	named := r.effectOf(r.namedKey(p, triggers))
	estimate := float64(p.Keys)
	// A change of a headless Service has two keys. Before Istio 1.31, a TCP Service's two events have the same key.
	if named.headless && (!p.Legacy || !p.HasRepeats || named.onlyHTTP) {
		estimate = max(1, estimate/2)
	}
	if estimate > 1 {
		w.shared += n
	}
	if slices.ContainsFunc(shares, func(s share) bool { return s.effect == named }) {
		return shares
	}
	// istiod names one of K resources at random. Counting it K times is right on average.
	named.cause.isEstimated = true
	if named.basis == withEndpoints && p.Keys == 1 {
		add(named, 1, 0)
	} else {
		add(named, estimate, estimate)
	}
	return shares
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
