package header

import (
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/load/settings"
)

func TestMeshText(t *testing.T) {
	files := []string{"apps"}
	for want, sources := range map[string][]settings.Sources{
		"context east":                       {{Cluster: true}},
		"demo shop":                          {{Demo: "shop"}},
		"apps on demo shop":                  {{Demo: "shop", Manifests: files}},
		"apps on context east":               {{Manifests: files, On: "live", Cluster: true}},
		"standard input on a.snap":           {{Manifests: []string{"-"}, On: "a.snap"}},
		"new, compared with old":             {{Base: "old", Head: "new"}},
		"new, compared with context east":    {{Head: "new", Cluster: true}},
		"apps at topic, compared with main":  {{Manifests: files, Base: "main", Head: "topic"}},
		"apps, with 1 remote cluster (west)": {{Manifests: files, Remotes: []string{"west"}}},

		"environment prod (apps). Not checked: dev, qa.": {{Environment: "prod", Manifests: files, Unchecked: []string{"dev", "qa"}}},
		"environments prod on a.snap, qa, compared with HEAD": {
			{Environment: "prod", On: "a.snap", Base: "HEAD"}, {Environment: "qa", Base: "HEAD"},
		},
	} {
		h := Header{Sources: sources, Cluster: "context east"}
		if got := h.MeshText(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestPrint(t *testing.T) {
	h := Header{
		Sources: []settings.Sources{{Manifests: []string{"a\x1b[31m"}, Traffic: []settings.TrafficFile{{Name: "old.json", Expired: true}}}},
		Traffic: []Traffic{{Name: "istio-system/prometheus:9090", Context: "prod-eu", Days: 17}},
	}
	var text strings.Builder
	h.Print(textui.New(&text, 0, false))
	mesh, data, _ := strings.Cut(text.String(), "\n")
	if strings.Contains(mesh, "\x1b") || !strings.HasPrefix(mesh, "Mesh:    a") {
		t.Errorf("the first line is %q", mesh)
	}
	if want := "Traffic: context prod-eu, istio-system/prometheus:9090, 17 days; old.json (expired)\n"; data != want {
		t.Errorf("got %q, want %q", data, want)
	}
}
