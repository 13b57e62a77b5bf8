package saved_test

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/saved"
	"github.com/mesh-audit/mesh-audit/internal/resource/release"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// Files up to format 21 can have the credentials of a chart that was not rendered.
func TestReadMasksTheSourcesOfAnEarlierFile(t *testing.T) {
	const token, password = "q7Lw2Zr9TbX4nV8cKd1M", "Harbor77x"
	const url, host = "https://charts.example/" + token + "/helm", "https://user:" + password + "@cart.example.com"
	var file bytes.Buffer
	err := saved.Write(&file, &saved.Mesh{
		Snapshot: &snapshot.Snapshot{
			Gaps:      []result.Gap{{Kind: result.Unmodelled, Text: "helm pull cart --repo " + url}},
			Elsewhere: map[snapshot.Key]bool{{Kind: release.ChartRoute, Name: host}: true},
		},
		Manifests: &saved.Manifests{Releases: []release.Release{{Name: url}}},
	})
	if err != nil {
		t.Fatal(err)
	}
	m, err := saved.Read(&file)
	if err != nil {
		t.Fatal(err)
	}
	text := fmt.Sprint(m.Snapshot.Gaps, m.Snapshot.Elsewhere, m.Manifests.Releases[0].Name)
	isComplete := strings.Count(text, "charts.example/REDACTED") == 2 && strings.Contains(text, "@cart.example.com")
	if !isComplete || strings.Contains(text, token) || strings.Contains(text, password) {
		t.Errorf("got %s", text)
	}
}
