package costtext

import (
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

func TestMemoryWarningsNameTheirRemedies(t *testing.T) {
	const mib = 1 << 20
	for want, memory := range map[string]result.ProxyMemory{
		"":                      {StartBytes: 100 * mib, Workers: 8, ExtraWorkerBytes: 19 * mib},
		"take 40 MiB (40%)":     {StartBytes: 100 * mib, Workers: 64, ExtraWorkerBytes: 40 * mib},
		"concurrency: 2":        {StartBytes: 100 * mib, Workers: 16, ExtraWorkerBytes: 20 * mib},
		"tagOverrides":          {StartBytes: 100 * mib, Workers: 2, MeasuredBytes: 900 * mib},
		"statsEvictionInterval": {StartBytes: 100 * mib, Workers: 2, MeasuredBytes: 900 * mib},
	} {
		got := strings.Join(MemoryWarnings([]result.Proxy{{Memory: memory}}), "")
		if !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%+v: got %q, want %q", memory, got, want)
		}
	}
}
