package traffic_test

import (
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
)

func TestPassthroughInCustomLogFormats(t *testing.T) {
	m := mesh.New(meshtest.Load(t, meshtest.Namespaces("shop")+meshtest.Workload{Name: "shop/web"}.String())[0])
	for _, c := range []struct {
		line, host string
		answered   bool
	}{
		{`{"upstream_cluster":"PassthroughCluster","upstream_host":"192.0.2.1:50051","method":null,"bytes_sent":9}`, "192.0.2.1", true},
		{`{"cluster":"PassthroughCluster;","upstreamAddress":"[2001:db8::1]:443","bytesSent":"0"}`, "2001:db8::1", false},
		{`{"upstream_cluster":"PassthroughCluster","upstream_local_address":"10.0.0.9:40000"}`, "unknown", false},
		{`{"upstream_cluster":"PassthroughCluster","authority":"cart","method":"GET","response_code":503,"bytes_sent":95}`, "cart", false},
		{`{"upstream_cluster":null,"route_name":"block_all","authority":"cart","method":"GET","response_code":502}`, "cart", false},
		{`cluster=PassthroughCluster client=10.0.0.9:1024 upstream_host=192.0.2.1:443 bytes_sent=7`, "192.0.2.1", true},
		{`10.0.0.9:40000 -> 192.0.2.1:443 PassthroughCluster 0 -`, "192.0.2.1", false},
		{`10.0.0.9:1024 192.0.2.1:443 PassthroughCluster`, "unknown", false},
		{`"-" PassthroughCluster`, "unknown", false},
	} {
		seen := &traffic.Seen{}
		if err := seen.Read(strings.NewReader("[pod/web-0/istio-proxy] 2026-03-04T10:00:00Z " + c.line + "\n")); err != nil {
			t.Fatal(c.line, err)
		}
		r := &seen.Records()[0]
		if use := seen.Coverage(m).Use(r); r.Host != c.host || !r.Passthrough || use.Answered != c.answered || use.Undated {
			t.Errorf("%s: got %s and %+v", c.line, r.Host, use)
		}
	}
}
