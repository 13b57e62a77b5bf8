package listener_test

import (
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/xdstest"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/filter"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/listener"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/route"
)

// meshListeners is a mesh whose proxies' listeners can be asked for.
type meshListeners struct {
	*listener.Builder
	routes *route.Builder
	view   *mesh.View
	scoper *scope.Scoper
	read   *xdstest.Mesh
}

func readMesh(t *testing.T, files ...string) *meshListeners {
	t.Helper()
	m := &meshListeners{read: xdstest.Read(t, "", files...)}
	m.view, m.scoper = m.read.View, m.read.Scoper
	m.Builder, m.routes = builders(m.read)
	return m
}

func builders(m *xdstest.Mesh) (*listener.Builder, *route.Builder) {
	r, patcher := m.Run()
	routes := route.New(r, patcher)
	return listener.New(r, patcher, filter.New(r, patcher), routes), routes
}

// anew is a builder that has built nothing yet.
func (m *meshListeners) anew() *listener.Builder {
	b, _ := builders(m.read)
	return b
}
