package suggest

import (
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/resource/edits"
	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
)

// listenerIndex skips the listeners that a workload does not need, such as those for each endpoint of a headless Service.
// The zero value is ready to use.
type listenerIndex struct {
	segments xdslist.Segments[*result.Resource, listenerSegment]
}

// listenerSegment has consecutive listeners, with the distinct services and route configurations of their filter chains.
type listenerSegment struct {
	listeners        []*result.Resource
	services, routes []string
	isSummarized     bool
}

// maxSummarizedChains excludes a listener with a filter chain for each external host. Its summary would save nothing.
const maxSummarizedChains = 8

func summarizeListeners(listeners []*result.Resource) listenerSegment {
	s := listenerSegment{listeners: listeners}
	isAlwaysRead := func(r *result.Resource) bool {
		return r.Name == envoy.VirtualOutbound || len(r.Parts) > maxSummarizedChains
	}
	if slices.ContainsFunc(listeners, isAlwaysRead) {
		return s
	}
	for _, r := range listeners {
		for _, chain := range r.AllParts() {
			if !slices.Contains(s.services, chain.Service) {
				s.services = append(s.services, chain.Service)
			}
			for _, to := range chain.To {
				if strings.HasPrefix(to, "rds ") && !slices.Contains(s.routes, to) {
					s.routes = append(s.routes, to)
				}
			}
		}
	}
	s.isSummarized = true
	return s
}

// candidates returns virtualOutbound, the listeners for a needed service or a used route configuration, and possibly others, in order.
func (x *listenerIndex) candidates(listeners []*result.Resource, isNeeded, isUsed func(string) bool) (found []*result.Resource) {
	if edits.NoShortcuts {
		return listeners
	}
	for _, s := range x.segments.Of(listeners, summarizeListeners) {
		if !s.isSummarized || slices.ContainsFunc(s.services, isNeeded) || slices.ContainsFunc(s.routes, isUsed) {
			found = append(found, s.listeners...)
		}
	}
	return found
}
