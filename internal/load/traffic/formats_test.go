package traffic_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/mesh-audit/mesh-audit/internal/load/traffic"
)

const (
	cart      = "cart.shop.svc.cluster.local"
	webPrefix = "[pod/web-6d4b9c7f8d-x2k4q/istio-proxy] "
)

func logLine(authority, cluster string) string {
	return fmt.Sprintf(`[2026-03-02T10:00:00.000Z] "GET / HTTP/1.1" 200 - via_upstream - "-" 0 12 3 2 "-" "curl/8" "0f1e" %q `+
		`"10.0.0.2:80" %s 10.0.0.1:40000 10.96.0.2:80 10.0.0.1:40002 - default`+"\n", authority, cluster)
}

func series(labels string) string {
	return `[{"metric":{"source_workload_namespace":"shop","source_workload":"web",` + labels + `},"values":[[60,"0"],[3660,"0"]]}]`
}

func response(labels string) string {
	return `{"status":"success","data":{"result":` + series(labels) + `}}`
}

// webCallsCart are different ways to record the same request.
var webCallsCart = map[string]string{
	"BOM and CRLF":       "\ufeffshop,web,cart.shop\r\n",
	"spreadsheet":        "sep=;\nTraffic, March;;\n;;\nHost;Count;Namespace;Workload\ncart.shop;1,5;shop;web\n",
	"tabs":               "shop\tweb\tcart.shop.svc\t\n",
	"metric labels":      "destination_service,namespace,source_workload,source_workload_namespace\n" + cart + ",monitoring,web,shop",
	"service name":       "namespace,workload,destination_service_name,destination_service_namespace\nshop,web,cart,shop",
	"two exports":        "namespace,workload,host\na,b,c\nhost,workload,namespace\ncart,web,shop",
	"URL":                `shop, deployment/web, "http://Cart.shop:80/items?a=1"`,
	"URL with a user":    "shop,web,http://me@cart.shop:80/a?b",
	"trailing dot":       "shop,web," + cart + ".:80",
	"headless pod":       "shop,web,cart-0." + cart,
	"cluster in CSV":     "shop,web,outbound|80|v1|" + cart,
	"cluster semicolon":  webPrefix + logLine("x", "outbound|80||"+cart+";"),
	"direct response":    webPrefix + logLine("cart", "-"),
	"cluster in header":  webPrefix + logLine("outbound|80||other", "outbound|80||"+cart),
	"custom text format": webPrefix + "status=200 cluster=outbound|80||" + cart + "; ms=3",
	"timestamps":         webPrefix + `2026-03-02T10:00:00.1Z {"upstream_cluster":"outbound|80||` + cart + `;"}`,
	"wrapped line":       fmt.Sprintf(`{"kubernetes":{"pod_name":"web-0"},"log":%q}`, logLine("x", "outbound|80||"+cart)),
	"two responses":      response(`"destination_service":"a.example"`) + response(`"destination_service":"`+cart+`"`),
	"promtool":           series(`"destination_service":"` + cart + `"`),
}

func read(t *testing.T, text string) *traffic.Seen {
	t.Helper()
	seen := &traffic.Seen{}
	if err := seen.Read(strings.NewReader(text)); err != nil {
		t.Fatalf("%q: %v", text, err)
	}
	return seen
}

func TestFormats(t *testing.T) {
	web := []string{"shop/web"}
	for name, text := range webCallsCart {
		seen := read(t, text)
		if !seen.Called(cart, web) || seen.Called(cart, []string{"shop/stock"}) || seen.Called("cart.billing.svc.cluster.local", web) {
			t.Errorf("%s: %+v", name, seen.Records())
		}
	}
}

func TestRejectedFiles(t *testing.T) {
	for text, want := range map[string]string{
		"namespace,workload,host\n":                 "no traffic records",
		"namespace,workload,target\na,b,c":          "line 1: the CSV header has no column named host",
		"namespace,workload,host,host\na,b,c,d":     "more than one host column",
		"a,b,c\n" + cart + ",web,shop":              `line 2: "` + cart + `" is not a namespace name`,
		"a,b,c\na,b,c\nshop;web;cart":               "line 3: expected 3 columns, found 1",
		"Details,,,Values\nnamespace,workload,host": "line 1: unexpected text above the CSV header, which is on line 2",
		"shop,web,shop/cart":                        "not a hostname",
		"shop,web,":                                 "the host is empty",
		`{"status":"success","data":{"result":[]}}`: "returned no series",
		`{"graphType":"app","elements":{}}`:         "graphType=workload",
		response(`"a":"b"`) + "{":                   "invalid JSON",
	} {
		if err := new(traffic.Seen).Read(strings.NewReader(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
}

func TestUnreadableLogLinesAreKept(t *testing.T) {
	for line, kept := range map[string]bool{
		webPrefix + "2026-03-02T10:00:00.000Z GET /a 200 3ms":                              true,
		webPrefix + "time=2026-03-02T10:00:00Z to=db.data:5432 sent=12":                    true,
		webPrefix + `{"ts":"2026-03-02","status":200,"url":"http://cart.shop/a"}`:          true,
		webPrefix + "2026-03-02T10:00:00.000Z\tinfo\tGET istiod.istio-system.svc:15012":    false,
		webPrefix + `{"level":"info","scope":"xds","msg":"istiod.istio-system.svc:15012"}`: false,
		webPrefix + "discoveryAddress: istiod.istio-system.svc:15012":                      false,
		webPrefix + "concurrency: 2":                                                       false,
		"[pod/web-0/app] GET /healthz 200":                                                 false,
	} {
		records := read(t, webCallsCart["direct response"]+line).Records()
		if got := len(records) == 2 && records[1].Host == "unknown"; got != kept {
			t.Errorf("%q: %+v", line, records)
		}
	}
}

func TestTruncatedPodNames(t *testing.T) {
	for length := 40; length < 70; length++ {
		workload := strings.Repeat("a", length)
		prefix := workload + "-6d4b9c7f8d-"
		seen := read(t, "[pod/"+prefix[:min(len(prefix), 58)]+"x2k4q/istio-proxy] "+logLine("cart", "outbound|80||"+cart))
		if !seen.Called(cart, []string{"shop/" + workload}) {
			t.Errorf("a name of %d characters was not matched: %+v", length, seen.Records())
		}
	}
}

func TestWindow(t *testing.T) {
	line := webCallsCart["direct response"]
	for text, want := range map[string]time.Duration{
		"a,b,c":                  0,
		webCallsCart["promtool"]: time.Hour,
		line + strings.Replace(line, "T10", "T07", 1): 3 * time.Hour,
	} {
		if got := read(t, text).Window(); got != want {
			t.Errorf("%q: got %s, want %s", text, got, want)
		}
	}
}

// FuzzRead checks that an accepted file has records, and that each of them can be found again.
func FuzzRead(f *testing.F) {
	for _, text := range webCallsCart {
		f.Add(text)
	}
	f.Add(`{"elements":{"nodes":[{"data":{"id":"a","workload":"w","service":"s"}}],"edges":[{"data":{"source":"a","target":"a"}}]}}`)
	f.Add(`2026-03-01T09:00:00Z info access connection complete src.addr=10.0.0.1:5 src.workload="w-0" dst.service="s" direction="outbound"`)
	f.Add(`{"src.addr":"10.0.0.1:5","src.workload":"w-0","src.namespace":"n","dst.addr":"10.0.0.2:80","direction":"outbound"}`)
	f.Fuzz(func(t *testing.T, text string) {
		var seen traffic.Seen
		if seen.Read(strings.NewReader(text)) == nil && len(seen.Records()) == 0 {
			t.Error("a file without records was accepted")
		}
		for host, client := range seen.Calls() {
			if !seen.Called(host, []string{client}) {
				t.Errorf("the record of %q and %q does not match itself", client, host)
			}
		}
	})
}
