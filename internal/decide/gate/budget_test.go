package gate_test

import (
	"strconv"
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

func parse(t *testing.T, text string) []gate.Condition {
	t.Helper()
	condition, err := gate.Parse(text)
	if err != nil {
		t.Fatal(err)
	}
	return []gate.Condition{condition}
}

func growth(base, head int64) *result.Diff {
	return &result.Diff{Summary: result.DiffSummary{Proxies: 1}, Groups: []result.DiffGroup{{
		Namespace: "shop", Proxies: []string{"web"}, BaseBytes: result.Bytes{Total: base}, HeadBytes: result.Bytes{Total: head},
	}}}
}

// The steps of 64,000 bytes are 80,000, 100,000 and 125,000.
func TestProxyAboveTheLimitIsHeldToTheNextStep(t *testing.T) {
	conditions := parse(t, "size>64kB")
	for size, ceiling := range map[int64]int64{1: 64_000, 64_000: 64_000, 64_001: 80_000, 80_000: 80_000, 80_001: 100_000, 100_001: 125_000} {
		for head, want := range map[int64]int{size - 1: 0, ceiling: 0, ceiling + 1: 1} {
			added := &result.Diff{New: []result.OneSided{{Namespace: "shop", Proxies: []string{"job"}, Workload: "job/new"}}}
			added.New[0].Bytes.Total = head
			added.New[0].SmallestPeer = size
			for name, d := range map[string]*result.Diff{"an existing proxy": growth(size, head), "a new proxy": added} {
				if got := len(gate.Overruns(d, conditions)); got != want {
					t.Errorf("%s, from %d to %d bytes: got %d overruns, want %d", name, size, head, got, want)
				}
			}
		}
	}
}

func TestHigherLimitIsSuggestedForMostProxies(t *testing.T) {
	for want, sizes := range map[string][]int64{
		"":           {5_000, 10_000, 11_000, 90_000},
		"size>22kB":  {5_000, 11_000, 20_000},
		"size>33kB":  {20_000, 20_000, 30_000, 900_000}, // the outlier is held to its step instead
		"size>990kB": {900_000},
	} {
		head := &result.Audit{}
		for i, bytes := range sizes {
			id := strconv.Itoa(i)
			head.Groups = append(head.Groups, result.Group{ID: id, Bytes: result.Bytes{Total: bytes}})
			head.Proxies = append(head.Proxies, result.Proxy{Group: id})
		}
		if got := gate.BudgetOf(growth(1_000, 2_000), head, parse(t, "size>10kB")).SuggestedCondition; got != want {
			t.Errorf("%v: got %q, want %q", sizes, got, want)
		}
	}
}
