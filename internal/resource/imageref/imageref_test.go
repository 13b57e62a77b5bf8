package imageref_test

import (
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/resource/imageref"
)

// The forms are those of https://kubernetes.io/docs/concepts/containers/images/#image-names.
func TestParts(t *testing.T) {
	for _, c := range []struct{ image, name, tag, retagged string }{
		{"auto", "auto", "", "auto:2"},
		{"istio/pilot:1.31.0", "pilot", "1.31.0", "istio/pilot:2"},
		{"registry.example:5000/pilot", "pilot", "", "registry.example:5000/pilot:2"},
		{"istio/pilot@sha256:0a1b", "pilot", "", "istio/pilot:2"},
		{"registry.example:5000/istio/pilot:1.31.0-debug@sha256:0a1b", "pilot", "1.31.0-debug", "registry.example:5000/istio/pilot:2"},
	} {
		got := [3]string{imageref.Name(c.image), imageref.Tag(c.image), imageref.WithTag(c.image, "2")}
		if want := [3]string{c.name, c.tag, c.retagged}; got != want {
			t.Errorf("%s: got %q, want %q", c.image, got, want)
		}
	}
	if got := imageref.WithTag("istio/pilot:1.31.0@sha256:0a1b", ""); got != "istio/pilot" {
		t.Errorf("without a tag: %s", got)
	}
}
