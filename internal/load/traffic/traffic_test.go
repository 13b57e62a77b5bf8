package traffic_test

import (
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/load/traffic"
)

// The JSON is the form of Prometheus' HTTP API (prometheus.io/docs/prometheus/latest/querying/api).
func TestRead(t *testing.T) {
	const prometheus = `{"status":"success","data":{"resultType":"vector","result":[
{"metric":{"source_workload_namespace":"shop","source_workload":"web-v1","destination_service":"cart.shop.svc.cluster.local"},"value":[1,"1"]}]}}`
	// Kiali's fields: graph/config/cytoscape of kiali/kiali.
	const kiali = `{"graphType":"workload","elements":{"nodes":[
{"data":{"id":"a","nodeType":"workload","namespace":"shop","workload":"web-v1"}},
{"data":{"id":"b","nodeType":"workload","namespace":"shop","workload":"cart","destServices":[{"namespace":"shop","name":"cart"}]}}],
"edges":[{"data":{"id":"e","source":"a","target":"b"}}]}}`
	// A line of the default format, from istio.io/docs/tasks/observability/logs/access-log, with another cluster.
	const log = `[pod/web-v1-7c9d8f5b6-x2x7q/istio-proxy] [2020-11-25T21:26:18.409Z] "GET /status/418 HTTP/1.1" 418 - via_upstream - "-" 0 135 4 4 "-" "curl/7.73.0-DEV" "84961386-6d84-929d-98bd-c5aee93b5c88" "cart:8000" "10.44.1.27:80" outbound|8000||cart.shop.svc.cluster.local 10.44.1.23:37652 10.0.45.184:8000 10.44.1.23:46520 - default`
	const fluentd = `{"upstream_cluster":"inbound|80||","kubernetes":{"namespace_name":"shop","pod_name":"cart-0"}}
{"upstream_cluster":"outbound|8000||cart.shop.svc.cluster.local","kubernetes":{"namespace_name":"shop","pod_name":"web-v1-7c9d8f5b6-x2x7q"}}`
	for name, text := range map[string]string{"prometheus": prometheus, "kiali": kiali, "log": log, "JSON log": fluentd, "csv": "namespace,workload,host\n# since May\nshop,web-v1,Cart.shop.svc.cluster.local\n"} {
		var seen traffic.Seen
		if err := seen.Read(strings.NewReader(text)); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		if !seen.Called("cart.shop.svc.cluster.local", []string{"a/b", "shop/web-v1"}) || seen.Called("cart.shop.svc.cluster.local", []string{"a/b"}) || seen.Called("x", []string{"shop/web-v1"}) {
			t.Errorf("%s: %+v", name, seen)
		}
	}
	for reporter, unseen := range map[string]bool{"source": true, "destination": false} { // only servers report unknown callers
		var seen traffic.Seen
		if err := seen.Read(strings.NewReader(strings.Replace(prometheus, `{"source`, `{"reporter":"`+reporter+`","source`, 1))); err != nil {
			t.Fatal(err)
		}
		if seen.Unseen("web.shop.svc.cluster.local") != unseen {
			t.Errorf("reporter %s: want %v", reporter, unseen)
		}
	}
	var seen traffic.Seen
	if err := seen.Read(strings.NewReader(log + "\n" + strings.ReplaceAll(log, "web-v1", "gone"))); err != nil {
		t.Fatal(err)
	}
	if strangers, all := seen.Strangers([]string{"shop/web-v1"}); all != 2 || strings.Join(strangers, " ") != "gone-7c9d8f5b6-x2x7q" {
		t.Errorf("%v of %d", strangers, all)
	}
	for _, text := range []string{strings.TrimPrefix(log, "[pod/web-v1-7c9d8f5b6-x2x7q/istio-proxy] "), `{"elements":{"nodes":[],"edges":[]}}`, "", "{", "a,b\n", `{"status":"error","error":"no"}`, `{"status":"success","data":{"result":[{"metric":{"job":"x"}}]}}`} {
		if err := new(traffic.Seen).Read(strings.NewReader(text)); err == nil {
			t.Errorf("%q is taken", text)
		}
	}
}
