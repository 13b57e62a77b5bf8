package report

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// failingClients orders the workloads whose requests fail, so that a short list of proxies names them.
type failingClients struct {
	position map[string]int                // by name; the client of the worst request is first
	worst    map[string]*result.CallChange // by the ID of a cause
}

func (v *diffView) failingClients() *failingClients {
	if v.failing != nil {
		return v.failing
	}
	v.failing = &failingClients{position: map[string]int{}, worst: map[string]*result.CallChange{}}
	isListed := map[string]bool{} // by client group
	for _, c := range v.worstFirst(func(c *result.CallChange) bool { return effect.IsLost(c) || isUnreachable(c) }) {
		names := []string{v.exampleClient(c)}
		if !isListed[c.ClientGroup] {
			names = append(names, v.clients[c.ClientGroup].Clients...)
		}
		isListed[c.ClientGroup] = true
		for _, name := range names {
			if _, isKnown := v.failing.position[name]; !isKnown {
				v.failing.position[name] = len(v.failing.position)
			}
		}
		for _, id := range c.Causes {
			if v.failing.worst[id] == nil {
				v.failing.worst[id] = c
			}
		}
	}
	return v.failing
}

func (v *diffView) exampleClient(c *result.CallChange) string {
	return c.From.Namespace + "/" + v.clientName(c.From)
}

// failureOrder returns a sort key for the workloads that some inputs change. The clients that those inputs break come first,
// then the clients of other failures, and then the rest.
func (v *diffView) failureOrder(inputs []*result.Input) func(workload string) int {
	failing := v.failingClients()
	var examples []string
	for _, in := range inputs {
		if c := failing.worst[in.ID]; c != nil {
			examples = append(examples, v.exampleClient(c))
		}
	}
	return func(workload string) int {
		position, fails := failing.position[workload]
		switch {
		case slices.Contains(examples, workload):
			return position - len(failing.position)
		case fails:
			return position
		}
		return len(failing.position)
	}
}
