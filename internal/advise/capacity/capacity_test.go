package capacity_test

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/advise/capacity"
	"github.com/mesh-audit/mesh-audit/internal/load"
)

// istiodYAML is an istiod as Istio's chart makes it.
const istiodYAML = `
apiVersion: apps/v1
kind: Deployment
metadata: {name: istiod, namespace: istio-system, labels: {app: istiod}}
spec:
  replicas: %d
  strategy: {rollingUpdate: {maxSurge: %s, maxUnavailable: %s}}
  selector: {matchLabels: {app: istiod}}
  template:
    metadata: {labels: {app: istiod}}
    spec:
      containers:
      - name: discovery
        image: docker.io/istio/pilot:%s
        args: [discovery]
        env: [%s]
        resources: {limits: {%s}}
`

// estimate is for a revision whose connections are all alike.
func estimate(t *testing.T, yaml, version string, weight result.Load, whatIf string) *result.Istiod {
	t.Helper()
	read, err := load.Bytes(t.Context(), "istiod.yaml", []byte(yaml), "")
	if err != nil || len(read.Diagnostics) > 0 {
		t.Fatal(err, read.Diagnostics)
	}
	event, err := capacity.ParseWhatIf(whatIf)
	if err != nil {
		t.Fatal(err)
	}
	n := max(weight.Connections, 1)
	a := &result.Audit{Groups: []result.Group{{ID: "g", Proxies: weight.Connections}}}
	a.Groups[0].Counts.CDS = int(weight.Names) / n
	a.Groups[0].Bytes.EDS = weight.Assignments / int64(n)
	a.Groups[0].Bytes.Total = weight.Bytes / int64(n)
	a.Mesh = result.MeshInfo{Services: weight.Services, EndpointRows: weight.Endpoints, ControlPlanes: []result.ControlPlane{{
		Revision: "default", Version: version, Ref: result.Ref{Kind: "Deployment", Namespace: "istio-system", Name: "istiod"},
	}}}
	for range weight.Connections {
		a.Proxies = append(a.Proxies, result.Proxy{Revision: "default", Group: "g"})
	}
	return &capacity.Estimate(capacity.Question{Snapshot: read.Snapshot(), Audit: a, WhatIf: event}).Istiods[0]
}

// TestUnknownProcessors: 100 connections with 5 MB each, of which istiod pushes to 25 at once with two
// processors, and to all with 17: so what is in flight is four times as much.
func TestUnknownProcessors(t *testing.T) {
	for limits, told := range map[string]bool{"memory: 1Gi": true, "memory: 1Gi, cpu: 2": false, "memory: 64Gi": false} {
		i := estimate(t, fmt.Sprintf(istiodYAML, 1, "1", "0", "1.32.0", "", limits), "1.32.0", result.Load{Connections: 100, Names: 10_000, Bytes: 500_000_000}, "")
		said := strings.Join(i.Assumed, "\n")
		if i.Verdict != result.Fits || told != (strings.Contains(said, "17 or more") && strings.HasSuffix(said, `"will not fit"`)) {
			t.Errorf("%s: %s, assumed %q", limits, i.Verdict, said)
		}
	}
}

// TestProcessors: 1.31's chart has limits.cpu rounded up as GOMAXPROCS; from 1.32
// on, and without the chart's variable, Go decides, which takes two at the least (Go runtime/cgroup_linux.go). The
// throttle is 15 + 5 × GOMAXPROCS, at most 100 (pilot/pkg/features/tuning.go).
func TestProcessors(t *testing.T) {
	for _, c := range []struct {
		version, cpu, env             string
		processors, throttle, streams int64
	}{
		{"1.31.0", "600m", "{name: GOMAXPROCS, valueFrom: {resourceFieldRef: {resource: limits.cpu}}}", 1, 20, 20},
		{"1.31.0", "1", "", 2, 25, 25}, // a Deployment without the chart's variable
		{"1.32.0", "600m", "", 2, 25, 25},
		{"1.31.0", "2", "", 2, 25, 25},
		{"1.31.0", "4", "", 4, 35, 35},
		{"1.32.0", "4", "", 4, 35, 35},
		{"1.31.0", "32", "", 32, 100, 100},
		{"1.31.0", "4", "{name: GOMAXPROCS, value: '3'}", 3, 30, 30},
		{"1.31.0", "4", "{name: PILOT_PUSH_THROTTLE, value: '50'}", 4, 50, 35},
		{"1.31.0", "4", "{name: PILOT_PUSH_THROTTLE, value: '1e3'}", 4, 35, 35}, // no integer
		{"1.31.0", "4", "{name: PILOT_MAX_REQUESTS_PER_SECOND, value: '7'}", 4, 35, 7},
		{"1.31.0", "4", "{name: PILOT_MAX_REQUESTS_PER_SECOND, value: '7.5'}", 4, 35, 8},
		{"1.31.0", "4", "{name: PILOT_MAX_REQUESTS_PER_SECOND, value: '0.1'}", 4, 35, 1},
		{"1.32.0", "600m", "{name: GOMAXPROCS, valueFrom: {resourceFieldRef: {resource: limits.cpu}}}", 1, 20, 20},
	} {
		s := estimate(t, fmt.Sprintf(istiodYAML, 1, "25%", "25%", c.version, c.env, "cpu: "+c.cpu), c.version, result.Load{}, "").Settings
		if s.Processors.Value != c.processors || s.PushThrottle.Value != c.throttle || s.RequestsLimit.Value != c.streams {
			t.Errorf("%s, %s, %s: GOMAXPROCS %d, throttle %d, %d streams a second; want %d, %d, %d", c.version, c.cpu, c.env,
				s.Processors.Value, s.PushThrottle.Value, s.RequestsLimit.Value, c.processors, c.throttle, c.streams)
		}
	}
}

// TestMemoryGoal: up to 1.28 the chart sets GOMEMLIMIT to the limit, from 1.29 on
// istiod takes 90 % of it (pilot/cmd/pilot-discovery/main.go).
func TestMemoryGoal(t *testing.T) {
	chart := "{name: GOMEMLIMIT, valueFrom: {resourceFieldRef: {resource: limits.memory}}}"
	if s := estimate(t, fmt.Sprintf(istiodYAML, 1, "25%", "25%", "1.28.3", "", "memory: 1000Mi"), "1.28.3", result.Load{}, "").Settings; s.MemoryGoal.Value != 0 {
		t.Errorf("nothing sets GOMEMLIMIT, and it is %+v", s.MemoryGoal)
	}
	for version, want := range map[string]int64{"1.28.3": 1000 << 20, "1.29.0": 900 << 20, "1.32.0": 900 << 20} {
		env := ""
		if version == "1.28.3" {
			env = chart
		}
		s := estimate(t, fmt.Sprintf(istiodYAML, 1, "25%", "25%", version, env, "memory: 1000Mi"), version, result.Load{}, "").Settings
		if s.MemoryGoal.Value != want || s.Memory.Value != 1000<<20 {
			t.Errorf("%s: GOMEMLIMIT %d of %d, want %d", version, s.MemoryGoal.Value, s.Memory.Value, want)
		}
	}
	s := estimate(t, fmt.Sprintf(istiodYAML, 1, "25%", "25%", "1.32.0", "{name: GOMEMLIMIT, value: 512MiB}", "memory: 1000Mi"), "1.32.0", result.Load{}, "").Settings
	if s.MemoryGoal.Value != 512<<20 {
		t.Errorf("GOMEMLIMIT is %d, and was set to 512MiB", s.MemoryGoal.Value)
	}
}

// TestRollingRestart: one pod after the other is replaced. Each time one of R
// ends, the others take a part of 1/R more, but for the last old one, whose
// connections go to new pods: (1 + 1/R)^(R-1) times the share of before.
func TestRollingRestart(t *testing.T) {
	for _, pods := range []int{1, 2, 4, 24} {
		c := estimate(t, fmt.Sprintf(istiodYAML, pods, "1", "0", "1.31.0", "", "memory: 4Gi"), "1.31.0", result.Load{Connections: 2400}, "").Cases[1]
		want := 2400 / float64(pods) * math.Pow(1+1/float64(pods), float64(pods-1))
		if math.Abs(float64(c.Connections)-want) > 1 {
			t.Errorf("%d pods: %d connections on the fullest, want %.1f", pods, c.Connections, want)
		}
	}
	// Istio's chart: 2 of 8 go at once, and then one whenever a new one is ready, of which
	// 6 others take the connections: the last old one has 8/6 × (7/6)^5 times its 500.
	c := estimate(t, fmt.Sprintf(istiodYAML, 8, "100%", "25%", "1.31.0", "", "memory: 4Gi"), "1.31.0", result.Load{Connections: 4000}, "").Cases[1]
	if c.Connections != 1441 {
		t.Errorf("maxSurge 100%%: %d connections on the fullest, want 1441", c.Connections)
	}
}

// TestEvent is what was seen in the field: 24 pods became 38, and connections
// that had been made stayed on the old ones while each weighed three times as much.
func TestEvent(t *testing.T) {
	l := result.Load{Services: 1000, Endpoints: 3000, Connections: 2400, Names: 2400 * 1000, Bytes: 2400 * 660_000, Assignments: 2400 * 645_000}
	yaml := fmt.Sprintf(istiodYAML, 24, "25%", "0", "1.31.0", "", "memory: 600Mi")
	i := estimate(t, yaml, "1.31.0", l, "replicas=38,connections=3800,endpoints=x3")
	now, event := i.Cases[0], i.Cases[3]
	if now.Connections != 100 || now.Verdict != result.Fits {
		t.Errorf("now: %+v, want 100 connections that fit", now)
	}
	// 2400/24 stay, and of the other 1400 each of 38 pods gets 36.8.
	if event.Connections != 137 || event.Pods != 38 {
		t.Errorf("the event: %+v, want 137 connections on the fullest of 38 pods", event)
	}
	// Each has 15 + 3 × 645 kB = 1.95 MB of config then. The peak in MiB (conformance/measurements.md):
	// 126 + 0.0155 × 9000 + 136.84 × (0.27 + 0.00042 × 1000) + 2.9 × 25 × 1.95 + 0.16 MB × 136.84.
	want := 126 + 139.5 + 136.84*0.69 + 2.9*25*1.95 + 0.16*136.84*1e6/(1<<20)
	if have := float64(event.Peak) / (1 << 20); math.Abs(have-want) > 1 {
		t.Errorf("the event's peak is %.1f MiB, want %.1f", have, want)
	}
	if larger := estimate(t, yaml, "1.31.0", l, "endpoints=x7").Cases[3]; !larger.Beyond || event.Beyond {
		t.Errorf("21,000 endpoints are outside the measured range, and 9,000 are inside: %+v, %+v", larger, event)
	}
	if event.Verdict != result.Tight {
		t.Errorf("the event is %s with %d of %d", event.Verdict, event.Peak, event.Memory)
	}
	if c := estimate(t, yaml, "1.31.0", l, "connections=x3,endpoints=x3,memory-limit=300Mi").Cases[3]; c.Verdict != result.WillNotFit {
		t.Errorf("with 300Mi it is %s", c.Verdict)
	}
}

// TestFewerPods: there is one at the least.
func TestFewerPods(t *testing.T) {
	i := estimate(t, fmt.Sprintf(istiodYAML, 2, "1", "0", "1.31.0", "", "memory: 4Gi"), "1.31.0", result.Load{Connections: 200}, "replicas=x0.1")
	if c := i.Cases[3]; c.Pods != 1 || c.Connections != 200 {
		t.Errorf("%+v, want 1 pod with 200 connections", c)
	}
}

// TestEnough: so many pods fit in all cases, and one fewer does not.
func TestEnough(t *testing.T) {
	l := result.Load{Services: 1000, Endpoints: 3000, Connections: 2400, Names: 2400 * 1000, Bytes: 2400 * 2_200_000}
	fits := func(pods int) (all bool, enough int) {
		i := estimate(t, fmt.Sprintf(istiodYAML, pods, "25%", "0", "1.31.0", "", "memory: 1Gi"), "1.31.0", l, "connections=x2")
		return !slices.ContainsFunc(i.Cases, func(c result.Case) bool { return c.Verdict != result.Fits }), i.Enough.Pods
	}
	_, enough := fits(1)
	if all, same := fits(enough); !all || same != enough {
		t.Errorf("with the %d pods that are advised: fits %v, advised are %d", enough, all, same)
	}
	if all, _ := fits(enough - 1); all {
		t.Errorf("%d pods are advised, and one fewer fits", enough)
	}
}

// TestConnectionAge: istiod's binary keeps connections for ever unless it is told.
func TestConnectionAge(t *testing.T) {
	for args, want := range map[string]int64{
		"discovery": 0, "discovery, --keepaliveMaxServerConnectionAge, 30m": 1800, "discovery, --keepaliveMaxServerConnectionAge=15m": 900,
		"discovery, --keepaliveMaxServerConnectionAge=15m, --keepaliveMaxServerConnectionAge=0": 0, "discovery, --keepaliveMaxServerConnectionAge, abc": 1800,
	} {
		yaml := strings.Replace(fmt.Sprintf(istiodYAML, 2, "1", "0", "1.31.0", "", "memory: 1Gi"), "args: [discovery]", "args: ["+args+"]", 1)
		if have := estimate(t, yaml, "1.31.0", result.Load{}, "").Settings.ConnectionAge; have.Value != want {
			t.Errorf("%s: %+v, want %d s", args, have, want)
		}
	}
}

// TestVerdicts: a pod that needs more than its limit is killed. 126 + 0.0155 × 6000 +
// 300 × (0.27 + 0.00042 × 2009) + 2.9 × 25 × 4.42 MiB and 48 MB for TLS are 920 MiB.
func TestVerdicts(t *testing.T) {
	l := result.Load{Services: 2000, Endpoints: 6000, Connections: 300, Names: 300 * 2009, Bytes: 300 * 4_424_000}
	for limit, want := range map[string]result.Verdict{
		"1350Mi": result.Fits, "1330Mi": result.Tight, "1000Mi": result.Tight, "900Mi": result.WillNotFit, "500Mi": result.WillNotFit,
	} {
		c := estimate(t, fmt.Sprintf(istiodYAML, 1, "1", "0", "1.31.0", "", "memory: "+limit), "1.31.0", l, "").Cases[0]
		if c.Verdict != want {
			t.Errorf("%s: %s for a peak of %d MiB, want %s", limit, c.Verdict, c.Peak>>20, want)
		}
	}
}

// TestMemoryUnits: m is for thousandths, and a number alone for bytes: both are told, and
// mebibytes are assumed.
func TestMemoryUnits(t *testing.T) {
	for limit, want := range map[string]int64{"1024m": 1024, "2000m": 2000, "512": 512, "1Gi": 1024, "800M": 762} {
		i := estimate(t, fmt.Sprintf(istiodYAML, 1, "1", "0", "1.31.0", "", "memory: "+limit), "1.31.0", result.Load{}, "")
		wrong := want != 762 && limit != "1Gi"
		m := i.Settings.Memory
		told := slices.ContainsFunc(i.Assumed, func(s string) bool { return strings.Contains(s, "is less than 1 MiB") }) &&
			slices.ContainsFunc(i.Conflicts, func(c result.Conflict) bool { return c.Rule == "MA5006" })
		if m.Value>>20 != want || (m.From == result.Presumed) != wrong || told != wrong {
			t.Errorf("%s: %+v, told: %v", limit, m, told)
		}
	}
}

func TestWhatIfErrors(t *testing.T) {
	for text, want := range map[string]string{
		"replicas":                "must be NAME=VALUE",
		"pods=3":                  "use nodes, replicas, connections",
		"connections=x3x":         "whole number",
		"connections=x0":          "positive multiplier",
		"connections=NaN":         "whole number",
		"connections=xNaN":        "positive multiplier",
		"replicas=-1":             "whole number",
		"replicas=2,replicas=3":   "specified twice",
		"memory-limit=4 gigabyte": "from 1Mi to 1Pi, such as 4Gi",
		"memory-limit=4":          "such as 4Gi", // bytes
		"memory-limit=4m":         "such as 4Gi", // thousandths of a byte
		"memory-limit=-4Gi":       "such as 4Gi",
		"cpu-limit=0":             "from 1m to 10000, such as 2 or 600m",
		"cpu-limit=2Gi":           "such as 2",
	} {
		if _, err := capacity.ParseWhatIf(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", text, err, want)
		}
	}
}
