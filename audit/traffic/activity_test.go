package traffic_test

import (
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/audit/traffic"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

func TestActivity(t *testing.T) {
	m := mesh.New(meshtest.Load(t, meshtest.Namespaces("shop")+meshtest.Workload{Name: "shop/web"}.String())[0])
	// The data ends on March 4, which is bit 0.
	const all, lastTwo, last = "2026-03-01/2026-03-04", "2026-03-03/2026-03-04", "2026-03-04"
	for name, c := range map[string]struct {
		cluster string
		days    map[string]string // by activity
		want    traffic.Activity
	}{
		"format 2":       {"PassthroughCluster", map[string]string{}, traffic.Activity{Sent: 0b1111}},
		"no byte counts": {"PassthroughCluster", map[string]string{"sent": "2026-03-01"}, traffic.Activity{Sent: 0b1000}},
		"idle":           {"PassthroughCluster", map[string]string{"measured": all}, traffic.Activity{Measured: true}},
		"black hole":     {"BlackHoleCluster", map[string]string{"sent": last}, traffic.Activity{Sent: 1, Failed: 1, Measured: true}},
		"answered today": {
			"PassthroughCluster", map[string]string{"measured": all, "sent": lastTwo, "answered": last},
			traffic.Activity{Sent: 0b11, Failed: 0b10, Measured: true},
		},
	} {
		c.days[""] = all
		var series []string
		for activity, days := range c.days {
			series = append(series, `{"days":"`+days+`","metric":{"source_workload_namespace":"shop","source_workload":"web",`+
				`"request_protocol":"tcp","destination_service_name":"`+c.cluster+`","mesh_audit_activity":"`+activity+`"}}`)
		}
		seen := &traffic.Seen{}
		if err := seen.Read(strings.NewReader(`{"status":"success","data":{"result":[` + strings.Join(series, ",") + `]}}`)); err != nil {
			t.Fatal(err)
		}
		if got := seen.Coverage(m).Use(&seen.Records()[0]).Activity; got != c.want {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}
