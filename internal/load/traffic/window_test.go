package traffic_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/mesh-audit/mesh-audit/internal/load/traffic"
)

func TestWindowsOf(t *testing.T) {
	series := func(workload, labels string, days int) string {
		return fmt.Sprintf(`{"metric":{%s"mesh_audit_value":"days","source_workload_namespace":"shop","source_workload":%q,`+
			`"destination_service":"cart"},"value":[0,"%d"]}`, labels, workload, days)
	}
	for name, c := range map[string]struct {
		other, cluster string
		days           time.Duration
	}{
		"another mesh":              {series("foreign", `"cluster":"east",`, 35), "", 2},
		"another workload":          {series("job", `"cluster":"east",`, 35), "", 35},
		"server-side reports":       {series("web", `"cluster":"east","reporter":"destination",`, 35), "", 2},
		"same workload elsewhere":   {series("web", `"cluster":"west",`, 35), `cluster="east"`, 2},
		"new and unrelated cluster": {series("foreign", `"cluster":"west",`, 1), "", 2},
	} {
		seen := &traffic.Seen{}
		if err := seen.Read(strings.NewReader("[" + series("web", `"cluster":"east",`, 2) + "," + c.other + "]")); err != nil {
			t.Fatal(err)
		}
		got := seen.WindowsOf(func(r traffic.Record) bool { return r.Workloads[0] != "foreign" })[0]
		if got.Length != c.days*24*time.Hour || got.Cluster != c.cluster {
			t.Errorf("%s: got %+v, want %d days of %q", name, got, c.days, c.cluster)
		}
	}
}
