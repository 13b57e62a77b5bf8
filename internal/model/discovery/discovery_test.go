package discovery_test

import (
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/model/discovery"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

func TestUnread(t *testing.T) {
	manifests := meshtest.MeshConfig("discoverySelectors: [{matchLabels: {istio-injection: enabled}}]") +
		meshtest.Namespaces("shop") + meshtest.Namespace("tools")
	view := mesh.New(meshtest.Load(t, manifests)[0]).Views[0]
	for _, c := range []struct{ namespace, revision, want string }{
		{"shop", "default", ""},
		{"shop", "canary", discovery.OtherRevision},
		{"tools", "default", discovery.NamespaceUnread},
		{"tools", "canary", discovery.NamespaceUnread},
	} {
		cause := discovery.Unread(view, &snapshot.Meta{Namespace: c.namespace, Labels: map[string]string{"istio.io/rev": c.revision}})
		got := ""
		if cause != nil {
			got = cause.Word
		}
		if got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
