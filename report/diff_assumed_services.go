package report

import (
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/shared/effect"
)

// withoutAssumedServices omits the resources that proxies seem to gain or lose because only one side has a route to a Service of
// another repository. The change neither creates nor deletes that Service, and the sizes do not count it.
func (v *diffView) withoutAssumedServices() *diffView {
	assumed := map[result.ChangeKind][]string{}
	kindOfSide := map[string]result.ChangeKind{"base": result.Lost, "head": result.Gained}
	for i := range v.Gaps {
		if gap := &v.Gaps[i]; gap.Topic == effect.AssumedServiceTopic {
			assumed[kindOfSide[gap.Side]] = append(assumed[kindOfSide[gap.Side]], gap.Facts...)
		}
	}
	isAssumed := func(c result.Change) bool {
		name, _, isService := strings.Cut(c.Service, ".svc.")
		return isService && slices.Contains(assumed[c.Kind], name)
	}
	if !slices.ContainsFunc(v.Changes, isAssumed) {
		return v
	}
	others := slices.DeleteFunc(slices.Clone(v.Changes), isAssumed)
	allPorts, realPorts := clusterPorts(v.Changes), clusterPorts(others)
	certain := *v
	certain.Diff = new(*v.Diff)
	certain.Changes = slices.DeleteFunc(others, func(c result.Change) bool {
		port := changedPort{c.Kind, strings.TrimPrefix(c.Resource, "0.0.0.0_")} // of a shared listener or its route configuration
		return c.Part == nil && allPorts[port] && !realPorts[port]
	})
	return &certain
}

type changedPort struct {
	kind   result.ChangeKind
	number string
}

func clusterPorts(changes []result.Change) map[changedPort]bool {
	ports := map[changedPort]bool{}
	for i := range changes {
		if rest, isOutbound := strings.CutPrefix(changes[i].Resource, "outbound|"); isOutbound {
			number, _, _ := strings.Cut(rest, "|")
			ports[changedPort{changes[i].Kind, number}] = true
		}
	}
	return ports
}
