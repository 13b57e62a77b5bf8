package traffic_test

import (
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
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

func TestOnlyCompleteSeriesShowCoverage(t *testing.T) {
	m := mesh.New(meshtest.Load(t, meshtest.Namespaces("shop")+meshtest.Workload{Name: "shop/web"}.String())[0])
	const requests, connections = "shop/web shop/cart 30", "shop/web data/db 30 request_protocol=tcp"
	const passthrough = "shop/web PassthroughCluster 30 request_protocol=tcp"
	for name, c := range map[string]struct {
		series            []string
		wantHTTP, wantTCP result.MissingReason
	}{
		"both":        {[]string{requests, connections}, "", ""},
		"activity":    {[]string{requests, passthrough + " mesh_audit_activity=measured"}, "", result.NoTCPSeries},
		"no requests": {[]string{connections}, result.NoHTTPSeries, ""},
		"streams":     {[]string{connections, requests + " request_protocol=grpc_stream"}, result.NoHTTPSeries, ""},
	} {
		metrics := &meshtest.Metrics{}
		metrics.Add(append(c.series, "shop/web 30")...)
		seen := &traffic.Seen{}
		if err := seen.Read(strings.NewReader(metrics.String())); err != nil {
			t.Fatal(err)
		}
		missing := func(k traffic.Kind) result.MissingReason {
			return seen.Coverage(m).OfKind(m.Views[0].Proxies[0], k).Missing
		}
		if http, tcp := missing(traffic.Kind{}), missing(traffic.Kind{TCP: true}); http != c.wantHTTP || tcp != c.wantTCP {
			t.Errorf("%s: got %q and %q, want %q and %q", name, http, tcp, c.wantHTTP, c.wantTCP)
		}
	}
}
