package capacity_test

import (
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/advise/capacity"
)

// TestAlerts: thresholds are 85 % of what a pod has, and what chance leaves of 100
// connections for each: 1 + 4/√100.
func TestAlerts(t *testing.T) {
	l := result.Load{Services: 300, Endpoints: 1000, Connections: 200, Names: 200 * 342, Bytes: 200 * 650_000}
	i := estimate(t, fmt.Sprintf(istiodYAML, 2, "1", "0", "1.31.0", "", "cpu: 2, memory: 4Gi"), "1.31.0", l, "")
	rule := capacity.Alerts(&result.Capacity{Istiods: []result.Istiod{*i}})
	if rule.Metadata.Annotations != nil || len(rule.Spec.Groups) != 1 {
		t.Fatalf("%+v, want one group and nothing assumed", rule)
	}
	want := map[string]float64{
		"IstiodRestarts": 2, "IstiodMemoryNearlyUsed": 0.85 * 4 * (1 << 30), "IstiodProcessorsNearlyUsed": 1.7,
		"IstiodConnectionsUneven": 1.4, "IstiodConnectionsNearMemory": float64(i.Reach.Connections85), "IstiodPushesSlow": 5,
	}
	for _, alert := range rule.Spec.Groups[0].Rules {
		_, text, _ := strings.Cut(alert.Expr, " > ")
		if have, err := strconv.ParseFloat(text, 64); want[alert.Alert] != 0 && (err != nil || math.Abs(have/want[alert.Alert]-1) > 1e-6) {
			t.Errorf("%s: %s, want %v", alert.Alert, alert.Expr, want[alert.Alert])
		}
		delete(want, alert.Alert)
	}
	if len(want) > 0 {
		t.Errorf("there is none of %v", want)
	}
}

// TestAlertsOfRevision: those for one revision do not take the pods of another.
func TestAlertsOfRevision(t *testing.T) {
	pods := regexp.MustCompile(`pod=~"([^"]+)"`)
	for name, want := range map[string][2]bool{"istiod": {true, false}, "istiod-canary": {false, true}} {
		i := result.Istiod{Ref: result.Ref{Namespace: "istio-system", Name: name}}
		i.Settings.Replicas.Value = 1
		expr := capacity.Alerts(&result.Capacity{Istiods: []result.Istiod{i}}).Spec.Groups[0].Rules[0].Expr
		which := regexp.MustCompile("^(?:" + pods.FindStringSubmatch(expr)[1] + ")$") // as Prometheus anchors it
		for n, pod := range []string{"istiod-7f688d4d8-x2b4c", "istiod-canary-7f688d4d8-x2b4c"} {
			if which.MatchString(pod) != want[n] {
				t.Errorf("%s of %s: %v, want %v", pod, name, !want[n], want[n])
			}
		}
	}
}

func TestAlertLabels(t *testing.T) {
	i := result.Istiod{Ref: result.Ref{Name: "istiod.v1"}}
	i.Settings.Replicas.Value = 1
	c := &result.Capacity{Istiods: []result.Istiod{i}}
	if expr := capacity.Alerts(c).Spec.Groups[0].Rules[0].Expr; !strings.Contains(expr, `pod=~"istiod\\.v1-`) {
		t.Errorf("the name is not escaped: %s", expr)
	}
	labels := capacity.AlertLabels{Selector: map[string]string{"job": `a"b`}, Pod: "instance"}
	for _, alert := range capacity.AlertsWith(c, labels).Spec.Groups[0].Rules {
		if !strings.Contains(alert.Expr, `{job="a\"b"}`) || strings.Contains(alert.Expr, "pod") {
			t.Errorf("%s: %s", alert.Alert, alert.Expr)
		}
	}
}
