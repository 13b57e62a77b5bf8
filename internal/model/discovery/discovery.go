// Package discovery explains why an istiod does not read a resource.
package discovery

import (
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// Values of result.Cause.Word.
const (
	NamespaceUnread = "discovery-selectors"
	OtherRevision   = "other-revision"
)

// Unselected returns why an istiod does not read the namespace of a resource, or nil.
func Unselected(view *mesh.View, m *snapshot.Meta) *result.Cause {
	if view.Selected(m.Namespace) {
		return nil
	}
	return &result.Cause{Object: m.Ref(), Word: NamespaceUnread,
		Text: "istiod does not read namespace " + m.Namespace + " because no discoverySelectors match its labels"}
}

// Unread is like Unselected, for Istio's own kinds, which can also belong to another revision.
func Unread(view *mesh.View, m *snapshot.Meta) *result.Cause {
	if view.Reads(m) || !view.Selected(m.Namespace) {
		return Unselected(view, m)
	}
	return &result.Cause{Object: m.Ref(), Field: "metadata.labels[istio.io/rev]", Word: OtherRevision,
		Text: "this resource is ignored because it is labeled for Istio revision " + m.Labels["istio.io/rev"] +
			", and the proxy uses revision " + view.Revision}
}
