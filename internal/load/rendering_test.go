package load_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/load/render"
)

// BenchmarkPlainManifests reports the rendering stage's share of loading 1,000 files that need no rendering.
// The share includes listing and reading the files.
func BenchmarkPlainManifests(b *testing.B) {
	dir := b.TempDir()
	for file := range 1000 {
		var text strings.Builder
		for i := range 10 {
			fmt.Fprintf(&text, "---\n"+service, fmt.Sprintf("web-%d-%d", file, i))
		}
		if err := os.WriteFile(filepath.Join(dir, fmt.Sprint(file, ".yaml")), []byte(text.String()), 0o644); err != nil {
			b.Fatal(err)
		}
	}
	var rendering time.Duration
	for b.Loop() {
		start := time.Now()
		if _, err := render.Run(b.Context(), render.Options{Filenames: []string{dir}}); err != nil {
			b.Fatal(err)
		}
		rendering += time.Since(start)
		if read, err := load.Files(b.Context(), load.Options{Filenames: []string{dir}}); err != nil || len(read.Objects) != 10_000 {
			b.Fatal("not all Services were read: ", err)
		}
	}
	b.ReportMetric(100*rendering.Seconds()/(b.Elapsed()-rendering).Seconds(), "%-of-loading")
}
