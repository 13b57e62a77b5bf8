// Package run holds the state that the xDS builders share during one prediction.
package run

import (
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
)

// Run is one run over the proxies of one istiod revision: what is looked at, who is
// told of decisions, and what the answer has to hold. The builders of a run share
// it, so it is not safe for use by several goroutines.
type Run struct {
	View   *mesh.View
	Scoper *scope.Scoper
	Rec    *scope.Recorder // told of each decision
	// Digests says whether contents are digested.
	Digests envoy.Digests
	// Brief leaves out the parts of sidecars' route configurations. Names, bytes
	// and what they are for are the same.
	Brief bool
	// SharesRoutes sets SharedParts and Overrides instead of Parts in the route configurations of sidecars.
	SharesRoutes bool
	// ExclusionsOnly skips the work that cannot add to the exclusions of Rec. The resources are then incomplete.
	ExclusionsOnly bool
	// Only has the names of the listeners and route configurations, and the hosts of the clusters, that the caller reads.
	// The other outbound resources can be missing or empty, so sums are wrong. It is nil for a complete prediction.
	Only map[string]bool
	// Attribute sets the Contributions of each resource.
	Attribute bool
	// Retain sets the Message of each resource.
	Retain bool
	// Pool deduplicates the retained messages. It can be nil.
	Pool *MessagePool
	// Keep takes each message as it is measured; nil: they are dropped. Only with
	// the builders of a single proxy is every message built that it gets.
	Keep func(proto.Message)
	Gaps []result.Gap // what could not be modelled
	Fans FanIndex
}

// Omits reports whether the caller reads no resource for a name or host.
func (r *Run) Omits(name string) bool { return r.Only != nil && !r.Only[name] }

// Size measures a message, in bytes.
func (r *Run) Size(m proto.Message) int64 {
	if r.Keep != nil {
		r.Keep(m)
	}
	return int64(proto.Size(m))
}

// Retained returns the value for result.Resource.Message: m, or nil if the run drops messages.
func (r *Run) Retained(m proto.Message) any {
	if !r.Retain {
		return nil
	}
	return m
}

// AddGap tells once of what could not be modelled.
func (r *Run) AddGap(gap result.Gap) {
	if !slices.ContainsFunc(r.Gaps, func(g result.Gap) bool { return g.Object == gap.Object && g.Text == gap.Text }) {
		r.Gaps = append(r.Gaps, gap)
	}
}

// GapsOf returns the gaps that a function finds, including those that the run already has. It does not add them to the run.
func (r *Run) GapsOf(build func()) []result.Gap {
	earlier := r.Gaps
	r.Gaps = nil
	build()
	found := r.Gaps
	r.Gaps = earlier
	return found
}
