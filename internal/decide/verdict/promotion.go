package verdict

import (
	"cmp"
	"context"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/promotion"
	"github.com/mesh-audit/mesh-audit/internal/load/input"
	"github.com/mesh-audit/mesh-audit/internal/load/settings"
)

// promotionWarnings compares the workloads that get a new image with the environments that already run it.
func (r runner) promotionWarnings(ctx context.Context, environment string, base, head *input.Mesh) []result.Warning {
	if len(r.plan.Names) < 2 || r.Filter != "" || base.Images() == nil {
		return nil
	}
	return promotion.Warnings(base.Images(), head.Images(), head.Snapshot, func() (others []promotion.Environment) {
		for _, name := range r.plan.Names {
			if name == environment {
				continue
			}
			if _, isRead := r.promotionSources[name]; !isRead {
				r.promotionSources[name] = r.readPromotionSource(ctx, name)
			}
			others = append(others, r.promotionSources[name])
		}
		return others
	})
}

// readPromotionSource has the images of an environment's base, which have already run.
func (r runner) readPromotionSource(ctx context.Context, name string) promotion.Environment {
	base, head := r.readAgain(ctx, name)
	if head == nil {
		return promotion.Environment{}
	}
	return promotion.NewEnvironment(cmp.Or(name, "default"), base.Images(), head.Snapshot)
}

// readAgain reads an environment, because its check skips unchanged manifests and keeps no mesh. That check reports any error.
// It returns nil instead of reading a cluster.
func (r runner) readAgain(ctx context.Context, name string) (base, head *input.Mesh) {
	e, err := r.plan.Environment(ctx, name, settings.Part{})
	if err != nil || e.Sides.ReadsCluster() {
		return nil, nil
	}
	sides := &e.Sides
	if r.Connect != nil {
		r.Connect(&sides.Options)
	}
	sides.Loaded, sides.Notef = nil, nil
	read, err := sides.Read(ctx)
	if err != nil || read.Head.Snapshot == nil {
		return nil, nil
	}
	return read.Base, read.Head
}
