package placeholder_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/load/placeholder"
)

// BenchmarkAdd reports the cost of looking for missing resources, relative to decoding the manifests. Run it with -cpu 1.
func BenchmarkAdd(b *testing.B) {
	var manifests strings.Builder
	for i := range 2000 {
		manifests.WriteString(strings.ReplaceAll(route("web")+service("web"), "shop", fmt.Sprint("team-", i)))
	}
	var decoding, adding time.Duration
	for b.Loop() {
		start := time.Now()
		r, err := load.Bytes(b.Context(), "mesh.yaml", []byte(manifests.String()), "")
		if err != nil {
			b.Fatal(err)
		}
		decoded := time.Now()
		placeholder.Add(placeholder.Input{Files: r})
		decoding, adding = decoding+decoded.Sub(start), adding+time.Since(decoded)
	}
	b.ReportMetric(float64(adding)/float64(decoding), "add/decode")
}
