package gate_test

import (
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/decide/gate"
)

func TestRaisedCeilingIsRoundAndKeepsItsUnit(t *testing.T) {
	for _, c := range []struct {
		condition string
		bytes     int64
		want      string
	}{
		{"size>100kB", 137_000, "size>150kB"},   // 150.7
		{"size>90kB", 95_000, "size>105kB"},     // 104.5
		{"size>2.6MB", 2_612_000, "size>2.9MB"}, // 2.873
		{"size>0.2MB", 210_000, "size>0.23MB"},  // 0.231
		{"size>200KiB", 256_000, "size>280KiB"}, // 1.1 * 250
		{"size>20000", 30_000, "size>33000"},
	} {
		condition, err := gate.Parse(c.condition)
		if err != nil {
			t.Fatal(err)
		}
		if got := condition.RaisedFor(c.bytes); got != c.want {
			t.Errorf("%s for %d bytes: got %s, want %s", c.condition, c.bytes, got, c.want)
		}
	}
}

func TestOverrunHasEnoughDigits(t *testing.T) {
	d := &result.Diff{Summary: result.DiffSummary{Proxies: 1}, Groups: []result.DiffGroup{{
		Namespace: "shop", Proxies: []string{"web"}, BaseBytes: result.Bytes{Total: 2_500_000}, HeadBytes: result.Bytes{Total: 2_600_040},
	}}}
	for text, want := range map[string]string{
		"size>2.6MB": "to 2.60004 MB", "size>2.55MB": "to 2.6 MB", "bytes>100kB": "by 100.04 kB", "bytes>4%": "(+4.002%)",
	} {
		condition, err := gate.Parse(text)
		if err != nil {
			t.Fatal(err)
		}
		if got := gate.Decide(d, []gate.Condition{condition}).Gates[0].Reason; !strings.Contains(got, want) {
			t.Errorf("%s: got %q, want %q", text, got, want)
		}
	}
}
