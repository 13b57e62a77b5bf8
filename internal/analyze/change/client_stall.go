package change

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/reach"
)

const resolveClientStall = "If the server speaks first, give the clients a Service or ServiceEntry that has its address and a TCP port"

func stallsAtClient(s *reach.Summary) bool {
	return slices.ContainsFunc(s.Paths, func(p dataplane.Path) bool { return p.WithoutStall != nil })
}

func withoutStall(s *reach.Summary) reach.Summary {
	paths := slices.Clone(s.Paths)
	for i := range paths {
		if outcome := paths[i].WithoutStall; outcome != nil {
			paths[i].Outcome = *outcome
		}
	}
	return reach.Summarize(paths)
}

// classifyStall classifies a difference both with and without the suspected stall at the client's sidecar.
// Each client gets the more severe verdict, so that the suspicion cannot replace a certain failure.
func (c *classifier) classifyStall(d *reach.Difference) []*verdict {
	clientFirst := &verdict{Difference: *d, traced: d.After}
	clientFirst.Before = withoutStall(&d.Before)
	clientFirst.After = withoutStall(&d.After)
	verdicts := c.applyRules(clientFirst)
	isNewStall := stallsAtClient(&d.After) && failsMore(&d.Before, &d.After)
	if !isNewStall || c.witnesses.ClientSpeaksFirst(d.Destination.Name(), d.Request.Port) {
		return verdicts
	}
	stalled := c.applyRules(&verdict{Difference: *d, traced: d.After})
	for _, v := range verdicts {
		for _, other := range stalled {
			if other.severity() > v.severity() {
				v.Clients = v.Clients.Without(other.Clients)
			} else {
				other.Clients = other.Clients.Without(v.Clients)
			}
		}
	}
	return slices.DeleteFunc(append(verdicts, stalled...), func(v *verdict) bool { return v.Clients.Empty() })
}

// severity orders the verdicts on one request by their effect on a check.
func (v *verdict) severity() int {
	isLostPassthrough := v.category == passthrough && (v.observed || v.presumed)
	switch {
	case v.category == broken:
		return 3
	case v.category == uncertain:
		return 1
	case v.category == unused:
		return 0
	case isLostPassthrough, v.lostProtection != "", v.bypassedGateway != "":
		return 2
	}
	return 0
}
