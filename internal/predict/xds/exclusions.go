package xds

import (
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
)

// NewForExclusions returns a builder whose only valid result is the exclusions in rec. It does not
// build virtual hosts or the clusters of other subjects, so it is much faster than New.
func NewForExclusions(view *mesh.View, rec *scope.Recorder) *Builder {
	b := New(view, scope.NewScoper(view, rec), rec)
	b.run.ExclusionsOnly = true
	return b
}
