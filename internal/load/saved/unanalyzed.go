package saved

import (
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// Unanalyzed identifies one version of a resource that the analysis omits. The fields are those of render.Unanalyzed.
type Unanalyzed struct {
	Object                result.Ref
	Digest                string // as short as in a report, because the resource can contain a secret
	Namespace             string
	Scope                 int
	OnlyExisting, OnlyNew bool
}

func (c *coder) unanalyzed(m *Mesh) {
	const since = 20
	if c.format < since {
		m.LacksUnanalyzed = true
		return
	}
	c.bool(&m.LacksUnanalyzed)
	list(c, &m.Unanalyzed, func(c *coder, u *Unanalyzed) {
		c.row(&u.Object, &u.Digest, &u.Namespace, &u.Scope, &u.OnlyExisting, &u.OnlyNew)
	})
}

func (c *coder) layout(v **snapshot.Layout) {
	const since = 21
	if c.format < since {
		return
	}
	optional(c, v, func(c *coder, layout *snapshot.Layout) {
		list(c, &layout.Misplaced, func(c *coder, field *snapshot.MisplacedField) {
			c.word(&field.Path)
			list(c, &field.Parents, (*coder).word)
		})
	})
}
