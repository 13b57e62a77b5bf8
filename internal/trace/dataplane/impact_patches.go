package dataplane

import (
	"slices"
	"strings"

	"google.golang.org/protobuf/types/known/structpb"
	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/model/patchcontext"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// diversion describes the directions in which EnvoyFilters can make a sidecar's traffic depend on something that an audit
// does not summarize.
type diversion struct{ any, outbound bool }

// diversions caches the diversion of each EnvoyFilter.
type diversions map[*snapshot.EnvoyFilter]diversion

func (cache diversions) of(filters []*snapshot.EnvoyFilter) (all diversion) {
	for _, filter := range filters {
		d, known := cache[filter]
		if !known {
			for _, p := range filter.Spec.GetConfigPatches() {
				context := p.GetMatch().GetContext()
				if patchcontext.Selects(context, mesh.SidecarProxy) && namesDestination(structpb.NewStructValue(p.GetPatch().GetValue())) {
					d.any, d.outbound = true, d.outbound || context != networking.EnvoyFilter_SIDECAR_INBOUND
				}
			}
			cache[filter] = d
		}
		all.any, all.outbound = all.any || d.any, all.outbound || d.outbound
	}
	return all
}

// destinationWords occur in the names of the Envoy fields that select where a connection or a request goes. A cluster's type also does.
var destinationWords = []string{"cluster", "rds", "eds", "address", "endpoint", "assignment", "originaldst"}

// namesDestination reports whether the value of a patch can select a destination, or adds an external authorizer.
func namesDestination(value *structpb.Value) bool {
	for key, field := range value.GetStructValue().GetFields() {
		key = normalizedKey(key)
		if slices.ContainsFunc(destinationWords, func(word string) bool { return strings.Contains(key, word) }) ||
			key == "type" || namesDestination(field) {
			return true
		}
	}
	text := normalizedKey(value.GetStringValue())
	return strings.Contains(text, "extauthz") || strings.Contains(text, "originaldst") ||
		slices.ContainsFunc(value.GetListValue().GetValues(), namesDestination)
}
