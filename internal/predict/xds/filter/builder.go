// Package filter builds the contents of filter chains: the HTTP connection manager, the TCP proxy,
// and the filters for authorization, JWTs, Wasm and telemetry.
package filter

import (
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/patch"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/run"
	"github.com/mesh-audit/mesh-audit/internal/resource/labelindex"
)

// Builder makes the filters of a run's proxies.
type Builder struct {
	*run.Run
	patcher    *patch.Patcher
	looked     lookupMemo
	discovered map[*result.Resource][]string // extension configs that a listener refers to

	authorizations map[string]labelindex.Index[*authorizationPolicy] // by namespace
	ruleSizes      map[string][]result.Contribution                  // by the encoded RBAC filter
}

// New makes a Builder for a run.
func New(r *run.Run, patcher *patch.Patcher) *Builder {
	return &Builder{Run: r, patcher: patcher, ruleSizes: map[string][]result.Contribution{}}
}
