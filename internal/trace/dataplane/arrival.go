package dataplane

import (
	"bytes"
	"reflect"
	"slices"
)

// SameArrival reports whether a path, and a path in another revision, end at a server sidecar that receives the same request and has
// the same configuration and containers. Both then have the same outcome, even if that outcome is unknown.
func (n *Network) SameArrival(p *Path, other *Network, q *Path) bool {
	a, b := p.Last(), q.Last()
	if a.Envoy == nil || b.Envoy == nil || !a.Flow.atServerSidecar() || !b.Flow.atServerSidecar() ||
		p.Outcome.Details != q.Outcome.Details || !reflect.DeepEqual(a.Flow.Call, b.Flow.Call) {
		return false
	}
	var before, after Fingerprint
	Envoy.inspect(n.In(a.Flow.At.Cluster), a.Flow, &before)
	Envoy.inspect(other.In(b.Flow.At.Cluster), b.Flow, &after)
	was, is := p.Handling(), q.Handling()
	return before.Digest == after.Digest && len(before.relays)+len(after.relays) == 0 &&
		slices.EqualFunc(before.Conditions, after.Conditions, func(x, y *Condition) bool { return x.Key == y.Key }) &&
		was.FailClosed == is.FailClosed && bytes.Equal(was.CORSPolicy.GetValue(), is.CORSPolicy.GetValue())
}
