package suggest

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/change"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// objection is a reason why diff --fail-on lost would not pass a change with the same traffic data.
type objection struct {
	clients []string // as namespace/workload; nil if the objection concerns the whole change
	host    string   // that would become unreachable; empty if the analysis would only be incomplete
	text    string
}

// objections runs diff's analysis of requests on a changed mesh.
// Without traffic data, diff assumes that every client uses every host, so it is not asked.
func (v *verifier) objections(changed *audit.Computation) (list []objection, err error) {
	if v.traffic == nil {
		return nil, nil
	}
	seen := *v.traffic
	seen.Attribute(v.current.Mesh(), changed.Mesh())
	progress := v.counter("tracing other requests", "destinations")
	d, doubts, err := change.Preview(v.ctx, v.network, v.networkAfter(changed), v.dependencies, &seen, progress)
	if err != nil {
		return nil, err
	}
	groups := d.ClientsByGroup()
	for i := range d.Calls {
		c := &d.Calls[i]
		isForced := v.force && c.Presumed && !c.Seen
		if effect.IsLost(c) && !isForced || c.Fate == result.CallUnjudged {
			text := fmt.Sprintf("diff would report requests from %s/%s to %s: %s.", c.From.Namespace, c.From.Workload, c.Call.Host, c.After.Text)
			list = append(list, objection{groups[c.ClientGroup].Clients, cmp.Or(c.Host, c.Call.Host), text})
		}
	}
	if v.force {
		return list, nil
	}
	incomplete := func(reason string) string {
		return "diff would be incomplete: " + strings.TrimSuffix(reason, ".") + ". To propose the change anyway, specify --force."
	}
	for _, doubt := range doubts {
		if r := doubt.Record; r != nil {
			list = append(list, objection{clients: []string{r.Namespace + "/" + r.Workloads[0]}, text: incomplete(doubt.Gap.Text)})
		} else {
			d.Gaps = append(d.Gaps, doubt.Gap)
		}
	}
	if len(list) > 0 { // the gaps would repeat them without the client
		return list, nil
	}
	for _, gap := range d.Gaps {
		if gap.Blocking() {
			list = append(list, objection{text: incomplete(gap.Text)})
		}
	}
	return list, nil
}

// answerObjections imports the hosts that diff would miss, and rejects the drafts that it would still not pass.
// It reports whether the Sidecars must be drafted again.
func (p *proposer) answerObjections(list []objection, drafts []*draft) (again bool) {
	for _, o := range list {
		for _, d := range o.concerns(drafts) {
			if d.needs.has(o.host) || d.missing.has(o.host) || d.target.scopes[0].Service(o.host) == nil {
				continue
			}
			again = true
			for _, c := range o.clientsOf(d) {
				p.presume(c, o.host, "the traffic data does not rule out requests to this host")
			}
		}
	}
	if again {
		return true
	}
	for _, o := range list {
		for _, d := range slices.DeleteFunc(o.concerns(drafts), isRejected) {
			p.reject(d, o.text)
		}
	}
	return false
}

// clientsOf returns the clients of a draft that an objection names, or all of them if it names none.
func (o *objection) clientsOf(d *draft) []*client {
	named := slices.DeleteFunc(slices.Clone(d.clients), func(c *client) bool { return !slices.Contains(o.clients, c.ids[0].String()) })
	if len(named) == 0 {
		return d.clients
	}
	return named
}

// concerns returns the drafts of an objection's clients. If it has none of them, it returns those of their namespaces, or else all.
func (o *objection) concerns(drafts []*draft) []*draft {
	named := map[string]bool{}
	for _, name := range o.clients {
		workload, _, _ := strings.Cut(name, "@") // in a remote cluster
		namespace, _, _ := strings.Cut(name, "/")
		named[workload], named[namespace] = true, true
	}
	var own, nearby []*draft
	for _, d := range drafts {
		if slices.ContainsFunc(d.clients, func(c *client) bool { return named[c.ids[0].String()] }) {
			own = append(own, d)
		} else if named[d.target.namespace] {
			nearby = append(nearby, d)
		}
	}
	switch {
	case own != nil:
		return own
	case nearby != nil:
		return nearby
	}
	return slices.Clone(drafts)
}
