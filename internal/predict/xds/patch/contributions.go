package patch

import (
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/contribution"
)

// growth describes the last resource that was patched.
type growth struct {
	name    string
	before  int64            // size without patches
	applied contribution.Sum // weighted by the size of the patches' values
}

func (b *Patcher) startPatching(name string, m proto.Message) {
	if b.Attribute {
		b.growth = growth{name: name, before: int64(proto.Size(m))}
	}
}

// Contributions divides the growth of the resource that was just patched between its EnvoyFilters. size is the new size.
func (b *Patcher) Contributions(name string, size int64) []result.Contribution {
	last := b.growth
	if b.growth = (growth{}); last.name != name {
		return nil
	}
	return contribution.Scale(last.applied.List, "", size-last.before)
}

// Weights returns the shares by which Contributions would divide the growth of the resource that was just patched.
func (b *Patcher) Weights() []result.Contribution { return slices.Clone(b.growth.applied.List) }
