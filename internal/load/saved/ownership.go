package saved

import (
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

func (c *coder) managedBy(v **result.Ref) {
	if c.format >= 14 {
		optional(c, v, func(c *coder, ref *result.Ref) { c.row(ref) })
	}
}

func (c *coder) prunable(v *bool) {
	if c.format >= 16 {
		c.row(v)
	}
}

func (c *coder) provenance(v **snapshot.Provenance) {
	if c.format >= 15 {
		optional(c, v, func(c *coder, p *snapshot.Provenance) { c.row(&p.Manifest, &p.Related) })
	}
}

func (c *coder) ownership(v **snapshot.Ownership) {
	if c.format < 12 {
		return
	}
	optional(c, v, func(c *coder, o *snapshot.Ownership) {
		list(c, &o.Owners, func(c *coder, owner *snapshot.OwnerRef) { c.row(owner) })
		c.row(&o.Applied, &o.Recorded)
	})
}
