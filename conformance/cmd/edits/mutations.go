package main

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
)

// mutationsFor returns the edits that a value of -edit selects.
func mutationsFor(name string) (mutationsByKind, error) {
	switch name {
	case "config":
		return configMutations, nil
	case "ambient":
		return ambientMutations(), nil
	case "pods":
		return mutationsByKind{"Pod": {
			{"readiness", toggleReadiness}, {"readiness", toggleReadiness}, // as frequent as the two edits of labels
			{"a new label", label("tier", "gold")}, {"another version", label("version", "v9")},
			{"an annotation", annotate("example.com/owner", "shop")},
		}}, nil
	default:
		return nil, fmt.Errorf("-edit %s: specify config, ambient or pods", name)
	}
}

// ambientMutations adds the edits that bind a waypoint, and those that only the ambient index notices.
func ambientMutations() mutationsByKind {
	const useWaypoint = "istio.io/use-waypoint"
	all := maps.Clone(configMutations)
	all["Service"] = slices.Concat(all["Service"], []mutation{
		{"a new label", label("tier", "gold")}, {"no waypoint", label(useWaypoint, "none")},
	})
	all["ServiceEntry"] = slices.Concat(all["ServiceEntry"], []mutation{
		{"a new label", label("tier", "gold")}, {"no waypoint", label(useWaypoint, "none")},
	})
	all["WorkloadEntry"] = []mutation{{"another address", set("spec.address", "192.0.2.77")}}
	all["Namespace"] = []mutation{
		{"no waypoint", label(useWaypoint, "none")}, {"ingress through the waypoint", label("istio.io/ingress-use-waypoint", "true")},
	}
	all["WasmPlugin"] = nil
	all["AuthorizationPolicy"] = []mutation{
		{"one port", set("spec.rules", []any{tree{"to": []any{tree{"operation": tree{"ports": []any{"8081"}}}}}})},
	}
	return all
}

func readyCondition(pod tree) tree {
	conditions := at(pod, []string{"status", "conditions", "*"})
	if i := slices.IndexFunc(conditions, func(c tree) bool { return c["type"] == "Ready" }); i >= 0 {
		return conditions[i]
	}
	return nil
}

func toggleReadiness(pod tree, _ *rand.Rand) bool {
	condition := readyCondition(pod)
	switch {
	case condition == nil:
		return false
	case condition["status"] == "True":
		condition["status"] = "False"
	default:
		condition["status"] = "True"
	}
	return true
}

// followReadiness updates the endpoints of a pod as Kubernetes does, and returns the indexes of the EndpointSlices that changed.
func followReadiness(pod tree, objects []tree) (changed []int) {
	meta, _ := pod["metadata"].(tree)
	isReady := readyCondition(pod)["status"] == "True"
	for i, o := range objects {
		if o["kind"] != "EndpointSlice" {
			continue
		}
		for _, endpoint := range at(o, []string{"endpoints", "*"}) {
			target, _ := endpoint["targetRef"].(tree)
			conditions, _ := endpoint["conditions"].(tree)
			isOfPod := target["name"] == meta["name"] && target["namespace"] == meta["namespace"]
			if isOfPod && conditions["ready"] == !isReady && conditions["terminating"] != true {
				conditions["ready"] = isReady
				conditions["serving"] = isReady
				changed = append(changed, i)
			}
		}
	}
	return changed
}
