package plugin_test

import (
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/advise/suggest"
	"github.com/mesh-audit/mesh-audit/internal/analyze/ignore"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

// newNoisyReplay has traffic that looks like an outage from a day on. On the last day, each client has a real one.
func newNoisyReplay(t *testing.T, start int) *replay {
	r := &replay{
		outage: replayedDays - 1, clusters: map[string]string{}, sidecars: savedAs(t, "sidecars.yaml", nil),
		noisy: between(start, replayedDays), rolledBack: map[string]func(int) bool{"shop/web": between(start, start)},
		oneWay: map[string][]string{
			"shop/health": {"10.96.7.8:6379"},
			"shop/syslog": {"192.0.2.20:514"},
			"shop/scan":   {"10.96.7.8:22", "10.96.7.8:6379", "10.96.7.9:80", "10.96.200.1:443"},
		},
	}
	for _, name := range []string{"shop/health", "shop/scan", "shop/syslog", "shop/web"} {
		r.workloads = append(r.workloads, replayedWorkload{name, beforeReplay, replayedDays, never, never, between(r.outage, replayedDays)})
	}
	r.paste(t, "")
	return r
}

func (r *replay) paste(t *testing.T, line string) {
	write(t, r.sidecars, "---\napiVersion: networking.istio.io/v1\nkind: Sidecar\nmetadata:\n  name: default\n  namespace: shop\n"+
		"  annotations:\n    owner: shop\n    "+line+"\nspec:\n  egress:\n  - hosts:\n    - ./*\n")
}

// acknowledgeNoise pastes the printed line with only the entries of the noisy clients, and returns the last result.
func (r *replay) acknowledgeNoise(t *testing.T, today int, pasted map[string]bool, flags []string) (int, *suggest.Report) {
	status, report := r.report(t, today, 15, flags...)
	if len(report.Signs.Annotations) == 0 {
		return status, report
	}
	a := report.Signs.Annotations[0]
	noisy := slices.DeleteFunc(a.Clients, func(client string) bool { return r.oneWay[client] == nil })
	if len(noisy) == 0 {
		return status, report
	}
	for _, client := range noisy {
		if pasted[client] {
			t.Fatalf("day %d: %s needs a second line: %s", today, client, a.Line)
		}
		pasted[client] = true
	}
	key, quoted, _ := strings.Cut(a.Line, " ")
	entries := slices.DeleteFunc(ignore.Parse(strings.Trim(quoted, `"`)), func(e ignore.Entry) bool { return r.oneWay[e.Client] == nil })
	r.paste(t, key+" "+strconv.Quote(ignore.Append("", entries...)))
	return r.report(t, today, 15, flags...)
}

func TestNoiseOverThreeWeeks(t *testing.T) {
	if ranInOwnProcess(t) {
		return
	}
	for seed := range meshtest.Seeds(2, 6) {
		start := 1 + int(seed)
		r := newNoisyReplay(t, start)
		var flags []string
		needLines := []string{"shop/health", "shop/scan", "shop/syslog"}
		if seed%2 == 1 {
			flags = []string{"--proxy-logs"}
			needLines = needLines[:2] // the log shows that syslog goes to no service
		}
		pasted := map[string]bool{}
		for today := range r.outage {
			status, report := r.acknowledgeNoise(t, today, pasted, flags)
			want := 0
			if start <= today && today < start+8 { // the rolled-back call might be weekly
				want = 1
			}
			if status != want || len(report.Missing) != want || len(report.Signs.Unnamed) > 0 {
				t.Errorf("seed %d, day %d: got %d, want %d: %+v %+v", seed, today, status, want, report.Missing, report.Signs)
			}
			if today == start && len(report.Signs.Acknowledged) < len(needLines) {
				t.Errorf("seed %d: the report counts only %+v", seed, report.Signs.Acknowledged)
			}
		}
		if got := slices.Sorted(maps.Keys(pasted)); !slices.Equal(got, needLines) {
			t.Errorf("seed %d: pasted lines for %q, want %q", seed, got, needLines)
		}
		r.expectOutageAndRepair(t)
	}
}

func (r *replay) expectOutageAndRepair(t *testing.T) {
	status, report := r.report(t, r.outage, 15, "--proxy-logs")
	others := slices.DeleteFunc(slices.Clone(report.Missing), func(m suggest.MissingHost) bool { return strings.HasPrefix(m.Host, "db.data") })
	if status != 1 || len(report.Missing)-len(others) != len(r.workloads) {
		t.Errorf("got %d, want the outage of each client: %+v", status, report.Missing)
	}
	before, _ := os.ReadFile(r.sidecars)
	status, _, stderr, _ := onClusterOf(t, r.cluster(t, r.outage), r.logs(r.outage), "suggest", "--proxy-logs", "--add-only",
		"--update", r.sidecars, "--traffic", savedAs(t, "t.json", r.metrics(r.outage, 35)))
	after, _ := os.ReadFile(r.sidecars)
	metadata, _, _ := strings.Cut(string(before), "spec:")
	hosts, keepsAnnotation := strings.CutPrefix(string(after), metadata)
	if status != 0 || !keepsAnnotation || !strings.Contains(hosts, "data/db.") || !strings.Contains(hosts, "data/ledger.") {
		t.Errorf("exit code %d. The repair must keep the annotation, and add the database and the ended call:\n%s%s", status, after, stderr)
	}
	if status, report := r.report(t, r.outage, 15, "--proxy-logs"); status != 0 {
		t.Errorf("got %d after the repair: %+v %+v", status, report.Missing, report.Signs)
	}
}
