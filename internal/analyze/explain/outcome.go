package explain

import (
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/edits"
)

// Outcome is like Explain, but can omit the path, causes, connections, limitations and fixes. It then reads the configuration that
// proxies share, instead of predicting one for the client. With 120 nodes, that saves 5 MB and 50 ms for each client.
func (c *Calls) Outcome(namespace, pod string, q Question) (*Answer, error) {
	if q.Dump != nil || q.Saw != "" || hasSecretNumbers(c.mesh) || edits.NoShortcuts {
		return c.Explain(namespace, pod, q)
	}
	c.ways = c.withinLimit(c.ways) // the text of some outcomes needs a complete prediction
	x, err := explainerWith(c.mesh, c.ways, namespace, pod)
	if err != nil {
		return nil, err
	}
	x.dependencies, x.target = c.dependencyIndex, q.Target
	if x.clusterInQuestion() != "" {
		return c.Explain(namespace, pod, q)
	}
	ends, err := x.trace()
	if err != nil {
		return nil, err
	}
	out := x.outcome(ends)
	x.noteUnevaluatedPolicy(out, ends)
	for _, others := range alike(ends)[1:] {
		out.Others = append(out.Others, result.Other{Outcome: x.ending(others, others)})
	}
	c.secretsFor(q).qualify(out, ends)
	return &Answer{Explanation: out, explain: func() (*Answer, error) { return c.Explain(namespace, pod, q) }}, nil
}

// WithCauses returns the answer with everything that Calls.Outcome omitted.
func (a *Answer) WithCauses() (*Answer, error) {
	if a.explain == nil {
		return a, nil
	}
	return a.explain()
}
