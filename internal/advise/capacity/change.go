package capacity

import "github.com/mesh-audit/mesh-audit/audit/result"

// istiodsBefore estimates the mesh without the change, with the same scenario and measurements.
func (q Question) istiodsBefore() map[controlPlane]*istiod {
	if q.Before == nil {
		return nil
	}
	q.Snapshot, q.Audit = q.Before.Snapshot, q.Before.Audit
	q.Before, q.Others = nil, nil
	byPlane := map[controlPlane]*istiod{}
	for _, e := range q.istiods() {
		byPlane[controlPlane{e.Cluster, e.Revision}] = e
	}
	return byPlane
}

// adoptMeasurements applies to the changed mesh what the running pods show in addition to the prediction.
// Comparing them with the changed mesh would undo the change.
func (e *istiod) adoptMeasurements() {
	before := e.before
	e.Scraped, e.exceeds, e.unseen = before.Scraped, before.exceeds, before.unseen
	if e.configured == before.configured {
		e.Settings.Replicas, e.above = before.Settings.Replicas, before.above
	}
	if ratio := before.actual.Connections.Times; ratio > 0 && e.Load.Connections > 0 {
		unpredicted := float64(before.Load.Connections) * (1 - 1/ratio)
		predicted := float64(e.Load.Connections)
		e.actual.Connections.Times = max(predicted+unpredicted, 1) / predicted
		e.Load = e.actual.on(e.Load)
	}
	e.cases()
	e.savedShare = max(1-e.loads[0].peak()/before.loads[0].peak(), 0)
}

// change returns nil unless the revision exists before a change.
func (e *istiod) change() *result.CapacityChange {
	if e.before == nil {
		return nil
	}
	peak := func(of *istiod) int64 { return of.Cases[of.hardest()].Peak }
	return &result.CapacityChange{
		Peak:  result.Growth{Base: peak(e.before), Head: peak(e)},
		Bytes: result.Growth{Base: e.before.Load.Bytes, Head: e.Load.Bytes},
	}
}
