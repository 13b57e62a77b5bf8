package lint

import (
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// isPoolService reports whether istiod generated a Service for an InferencePool. istiod would revert any fix to it.
func (p *Pass) isPoolService(ref result.Ref) bool {
	return ref.Kind == "Service" && dataplane.IsPoolService(p.metaOf(ref))
}
