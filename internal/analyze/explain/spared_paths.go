package explain

import (
	"context"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/reach"
)

// sparesSomePaths returns result.CallChange.SparesSomePaths. It must hold for the caller and for each known client.
func (x *explainer) sparesSomePaths(known []result.KnownClient) bool {
	network, root := x.ways.Network(), x.request()
	root.Path = "/"
	if !failsOnlyForSomePaths(network, root) {
		return false
	}
	untried := sets.New[string]()
	for _, k := range known {
		untried.Insert(k.Client)
	}
	for _, pod := range network.Pods() {
		if len(untried) == 0 {
			break
		}
		name := dependency.ClientOf(pod.Pod).String()
		if !untried.Has(name) {
			continue
		}
		untried.Delete(name)
		root.Source = pod.Source()
		if !failsOnlyForSomePaths(network, root) {
			return false
		}
	}
	return len(untried) == 0
}

// failsOnlyForSomePaths reports whether no request for the root of a host reaches a backend, although one for another path does.
func failsOnlyForSomePaths(network *dataplane.Network, root dataplane.Request) bool {
	traces, _ := reach.Plausible(context.Background(), network, root, nil) // those that it found are enough
	var delivered []string
	for _, t := range traces {
		headers := sets.KeySet(t.Request.Header).Delete("Authorization") // an ordinary client can have a token
		worst := dataplane.Worst(t.Paths[0])
		arrives := worst.Outcome.Succeeded() && worst.Backend().Host != ""
		if arrives && t.Request.Host == root.Host && len(headers) == 0 {
			path, _, _ := strings.Cut(t.Request.Path, "?")
			delivered = append(delivered, path)
		}
	}
	return len(delivered) > 0 && !slices.Contains(delivered, root.Path)
}
