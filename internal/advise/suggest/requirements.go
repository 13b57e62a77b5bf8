package suggest

// requirements are the constraints on the Sidecars: the evidence, the result of the daily check, and what verification has shown.
type requirements struct {
	*evidence
	omitted     omissions
	presumed    map[*client]*hostEvidence // hosts whose use diff cannot rule out
	inseparable map[*client]bool          // a Sidecar of the client's own failed verification
	byTarget    map[*target]needs         // cache of needsOfTarget
	byLevel     map[Level]LevelSummary    // cache of summarizeDrafts
}

func newRequirements(ev *evidence, omitted omissions) *requirements {
	return &requirements{
		evidence: ev, omitted: omitted, byLevel: map[Level]LevelSummary{},
		presumed: map[*client]*hostEvidence{}, inseparable: map[*client]bool{}, byTarget: map[*target]needs{},
	}
}

// presume requires a host for a client, although the evidence does not show that the client uses it.
func (req *requirements) presume(c *client, host, reason string) {
	if req.presumed[c] == nil {
		req.presumed[c] = new(newHostEvidence())
	}
	req.presumed[c].declared.add(host, reason)
	clear(req.byTarget)
	clear(req.byLevel)
}

// keepWithNamespace prevents a client from getting its own Sidecar.
func (req *requirements) keepWithNamespace(c *client) {
	req.inseparable[c] = true
	clear(req.byLevel)
}

// isAmended reports whether verification has added requirements.
func (req *requirements) isAmended() bool { return len(req.presumed)+len(req.inseparable) > 0 }

// needsOfTarget returns the hosts that all clients of a target require, including the clients that have no proxy now.
func (req *requirements) needsOfTarget(t *target) needs {
	if req.byTarget[t] == nil {
		req.byTarget[t] = req.needsOf(t, t.clients, &t.absent)
	}
	return req.byTarget[t]
}

// needsOf returns the hosts that some of a target's clients require.
func (req *requirements) needsOf(t *target, clients []*client, others ...*hostEvidence) needs {
	sources := req.sourcesOf(t, clients, others)
	return req.needsFrom(t, sources, sources)
}

// observedNeedsOf is like needsOf, but ignores declared dependencies.
func (req *requirements) observedNeedsOf(t *target, clients []*client, others ...*hostEvidence) needs {
	return req.needsFrom(t, req.sourcesOf(t, clients, others), nil)
}

func (req *requirements) sourcesOf(t *target, clients []*client, others []*hostEvidence) []*hostEvidence {
	sources := []*hostEvidence{&t.hostEvidence}
	for _, c := range clients {
		sources = append(sources, &c.hostEvidence)
		if presumed := req.presumed[c]; presumed != nil {
			sources = append(sources, presumed)
		}
	}
	return append(sources, others...)
}
