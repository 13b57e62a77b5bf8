package diff

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// hazard is two inputs, by index, whose order matters.
type hazard struct{ first, then int }

// hazards notes where one change of a list relies on another that has another
// cause: a route on a new cluster, the loss of a cluster on the routes' leaving
// it, a route to a gateway on its listener.
func (c *comparer) hazards(list []*found) {
	if len(c.out.Inputs) < 2 {
		return
	}
	come, gone := map[string][]int{}, map[string][]int{}
	for _, f := range list {
		if f.Type != "cds" {
			continue
		}
		switch f.Kind {
		case result.Gained:
			come[f.Resource] = c.indexes(f.Inputs)
		case result.Lost:
			gone[f.Resource] = c.indexes(f.Inputs)
		case result.Moved:
			gone[f.Resource], come[f.To] = c.indexes(f.Inputs), c.indexes(f.Inputs)
		}
	}
	if len(come)+len(gone) == 0 {
		return
	}
	for _, f := range list {
		if f.Type != "rds" && f.Type != "lds" {
			continue
		}
		before, after := c.destinations(f, f.Before), c.destinations(f, f.After)
		seesBefore, seesAfter := seesFor(f.Before), seesFor(f.After)
		for name, users := range after {
			if _, already := before[name]; !already {
				c.hazard(come[name], users, seesAfter, name, "until that cluster exists.")
			}
		}
		for name, users := range before {
			if _, still := after[name]; !still {
				c.hazard(users, gone[name], seesBefore, name, "while routes still point to the removed cluster.")
			}
		}
	}
}

// seesFor says what callers see while parts lead to a cluster that is not there.
func seesFor(parts []result.Part) string {
	var by []object
	for i := range parts {
		if parts[i].Match != nil {
			return "closed connections for clients"
		}
		by = append(by, objectOf(parts[i].By))
	}
	return noCluster(by) + " for clients"
}

func (c *comparer) indexes(inputs []string) []int {
	var out []int
	for _, id := range inputs {
		out = append(out, c.inputs.index[id])
	}
	return out
}

// destinations are the clusters that parts lead to, each with the inputs that say so.
func (c *comparer) destinations(f *found, parts []result.Part) map[string][]int {
	out := map[string][]int{}
	for i := range parts {
		users := c.changed([]object{objectOf(parts[i].By)})
		if len(users) == 0 {
			users = c.indexes(f.Inputs)
		}
		for _, to := range parts[i].To {
			name := strings.TrimPrefix(strings.TrimPrefix(to, "cluster "), "mirror ")
			out[name] = append(out[name], users...)
		}
	}
	return out
}

func (c *comparer) hazard(first, then []int, sees, cluster, when string) {
	if len(first) == 0 || len(then) == 0 || len(first) > 1 && len(then) > 1 {
		return
	}
	for _, x := range first {
		for _, y := range then {
			if x == y || slices.Contains(first, y) || slices.Contains(then, x) {
				continue
			}
			what := "expect " + sees + " of " + cluster + " " + when
			if key := (hazard{x, y}); c.found[key] == "" || what < c.found[key] {
				c.found[key] = what
			}
		}
	}
}

// order tells the hazards and a safe order of the objects in them.
func (c *comparer) order() {
	var hazards []result.Hazard
	for _, h := range slices.SortedFunc(maps.Keys(c.found), func(x, y hazard) int { return cmp.Or(x.first-y.first, x.then-y.then) }) {
		if c.applicable(h.first) && c.applicable(h.then) {
			hazards = append(hazards, result.Hazard{First: c.out.Inputs[h.first].ID, Then: c.out.Inputs[h.then].ID, Text: c.found[h]})
		}
	}
	c.out.Order = Ordered(c.out.Inputs, hazards)
}

// Ordered finds an order in which the objects of hazards can be applied.
func Ordered(inputs []result.Input, hazards []result.Hazard) result.Order {
	order := result.Order{Hazards: hazards}
	after := map[string][]string{} // what must come first
	var left []*result.Input
	for _, h := range hazards {
		after[h.Then] = append(after[h.Then], h.First)
	}
	for i := range inputs {
		id := inputs[i].ID
		if len(after[id]) > 0 || slices.ContainsFunc(hazards, func(h result.Hazard) bool { return h.First == id }) {
			left = append(left, &inputs[i])
		}
	}
	slices.SortStableFunc(left, func(x, y *result.Input) int { return rank(x) - rank(y) })
	done := map[string]bool{}
	for len(left) > 0 {
		i := slices.IndexFunc(left, func(in *result.Input) bool {
			return !slices.ContainsFunc(after[in.ID], func(first string) bool { return !done[first] })
		})
		if i < 0 {
			order.Unsafe = "the changed resources depend on each other. Split the change: add the new destination (for example, a subset), " +
				"move the routes, then remove the old destination."
			i = 0
		}
		step := result.Step{Input: left[i].ID, Do: "apply"}
		if left[i].Change == "removed" {
			step.Do = "delete"
		}
		order.Steps = append(order.Steps, step)
		done[left[i].ID] = true
		left = slices.Delete(left, i, i+1)
	}
	return order
}

// applicable reports whether an input is an object that is applied or deleted.
func (c *comparer) applicable(input int) bool {
	in := &c.out.Inputs[input]
	return in.Kind == result.InputObject && in.Change != result.InputUnread
}

// ranks is the order in which kinds are safe to apply where nothing else says:
// what is referred to before what refers to it.
var ranks = []string{"Namespace", "ConfigMap", "Deployment", "StatefulSet", "Service", "ServiceEntry", "WorkloadEntry", "DestinationRule", "Sidecar", "Gateway", "VirtualService"}

func rank(in *result.Input) int {
	at := slices.Index(ranks, in.Ref().Kind)
	if effect.IsRolloutKind(in.Ref().Kind) {
		at = slices.Index(ranks, "Deployment")
	}
	if at < 0 {
		at = len(ranks)
	}
	if in.Change == "removed" {
		return 2*len(ranks) - at
	}
	return at
}

// noCluster is how Envoy answers where routes lead to a cluster that it lacks: those
// of the Gateway API ask for another status (GWA-37). by are the objects that the
// routes come from; none: Istio's own.
func noCluster(by []object) string {
	ofGatewayAPI := func(o object) bool { return o.kind == "HTTPRoute" || o.kind == "GRPCRoute" }
	switch {
	case !slices.ContainsFunc(by, ofGatewayAPI):
		return "503 NC"
	case slices.ContainsFunc(by, func(o object) bool { return !ofGatewayAPI(o) }):
		return "500 or 503 NC"
	}
	return "500 NC"
}
