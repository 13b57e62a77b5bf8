package plugin_test

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/mesh-audit/mesh-audit/plugin"
)

const (
	noSeries     = `{"status":"success","data":{"resultType":"vector","result":[]}}`
	paymentCalls = `{"status":"success","data":{"resultType":"vector","result":[{"value":[0,"1"],"metric":{"reporter":"source",
"source_workload_namespace":"shop","source_workload":"cart-v1","destination_service":"payment.billing.svc.cluster.local"}},
{"value":[0,"1"],"metric":{"reporter":"source","request_protocol":"tcp",
"source_workload_namespace":"shop","source_workload":"cart-v1","destination_service":"redis.data.svc.cluster.local"}},
{"value":[0,"1"],"metric":{"component":"proxy","namespace":"billing","pod":"invoice-v1-5d8f7c6b9d-x2x4z"}},
{"value":[0,"1"],"metric":{"component":"proxy","namespace":"data","pod":"kafka-0"}},
{"value":[0,"1"],"metric":{"component":"proxy","namespace":"edge","pod":"ingress-5d8f7c6b9d-x2x4z"}}]}}`
)

// fakePrometheus passes the queries that read series to the handler.
func fakePrometheus(t *testing.T, handler http.HandlerFunc) string {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.Contains(r.FormValue("query"), "over_time") {
			handler(w, r)
		} else {
			fmt.Fprint(w, noSeries)
		}
	}))
	t.Cleanup(server.Close)
	return server.URL
}

func respondWith(status int, body string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Retry-After", "0")
		http.Error(w, body, status)
	}
}

func TestPrometheusFailuresKeepFiles(t *testing.T) {
	interrupted, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	hang := func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }
	partial := respondWith(200, `{"warnings":["store down"],`+paymentCalls[1:])
	for want, c := range map[string]struct {
		handler http.HandlerFunc
		flags   []string
	}{
		"401 Unauthorized (no org id). Specify a valid token": {handler: respondWith(401, "no org id")},
		"429 Too Many Requests (5 attempts)":                  {handler: respondWith(429, "")},
		"timed out after 50ms":                                {hang, []string{"--request-timeout=50ms"}},
		"partial response (store down)":                       {handler: partial},
		"incomplete traffic data is not saved":                {partial, []string{"--force"}},
		"larger than the limit of 16 MiB":                     {handler: respondWith(200, strings.Repeat(" ", 17<<20))},
		"has no series of istio_requests_total":               {handler: respondWith(200, noSeries)},
		"interrupted":                                         {handler: func(http.ResponseWriter, *http.Request) { interrupt() }},
	} {
		const old = "# reviewed\n"
		files := []string{filepath.Join(t.TempDir(), "sidecars.yaml"), filepath.Join(t.TempDir(), "traffic.json")}
		for _, file := range files {
			if err := os.WriteFile(file, []byte(old), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		ctx := t.Context()
		if want == "interrupted" {
			ctx = interrupted
		}
		args := []string{"suggest", "--demo", "--prometheus", fakePrometheus(t, c.handler), "--update", files[0], "--save-traffic", files[1]}
		var out bytes.Buffer
		status := plugin.Main(ctx, append(args, c.flags...), genericiooptions.IOStreams{Out: &out, ErrOut: &out})
		if status != plugin.ExitUnread || !strings.Contains(out.String(), want) {
			t.Errorf("want exit code 3 and %q, got %d\n%s", want, status, &out)
		}
		for _, file := range files {
			if text, err := os.ReadFile(file); string(text) != old {
				t.Errorf("%s: %s was changed: %v", want, file, err)
			}
		}
	}
}

func TestPrometheusWorksWhereTrafficDoes(t *testing.T) {
	allScraped := strings.TrimSuffix(paymentCalls, "]}}")
	for namespace, workloads := range map[string]string{
		"billing": "ledger-v1 payment-v1", "data": "orders-db-v16 redis-v7",
		"shop": "cart-v1 catalog-v1 catalog-v2 checkout-v1 recommend-v1 web-v1",
	} {
		for _, name := range strings.Fields(workloads) {
			const series = `,{"value":[0,"1"],"metric":{"component":"proxy","namespace":%q,"pod":"%s-5d8f7c6b9d-x2x4z"}}`
			allScraped += fmt.Sprintf(series, namespace, name)
		}
	}
	server, saved := fakePrometheus(t, respondWith(200, allScraped+"]}}")), filepath.Join(t.TempDir(), "traffic.json")
	if status, _, stderr := run(t, "suggest", "--demo", "--prometheus", server, "--save-traffic", saved); status != 0 {
		t.Fatal(stderr)
	}
	// The demo's Sidecar for cart omits payment. The data has no client of the ledger.
	for command, withTraffic := range map[string]int{
		"suggest --check":                                 1,
		"lint MA3008 --fail-on warning":                   1,
		"diff --delete svc/billing/ledger --fail-on lost": 0,
	} {
		for _, source := range []string{"", "--prometheus=" + server, "--traffic=" + saved} {
			want := withTraffic
			if source == "" {
				want = 1 - withTraffic
			}
			if status, stdout, stderr := run(t, strings.Fields(command+" --demo "+source)...); status != want {
				t.Errorf("%s %s: exit code %d, want %d\n%s%s", command, source, status, want, stdout, stderr)
			}
		}
	}
}

func TestPrometheusMemoryOfSynthesizedPods(t *testing.T) {
	sample := func(pod string, mebibytes int) string {
		return fmt.Sprintf(`{"metric":{"namespace":"shop","pod":%q},"value":[0,"%d"]}`, pod, mebibytes<<20)
	}
	series := sample("cart-v1-5c4b8-bbbbb", 61) + "," + sample("cart-v1-5c4b8-ccccc", 72) + "," + sample("cart-v1-api-5c4b8-bbbbb", 99)
	server := fakePrometheus(t, respondWith(200, strings.Replace(noSeries, "[]", "["+series+"]", 1)))
	for argument, want := range map[string]string{
		"--all": "MiB  72 MiB", "shop/cart-v1": "Measured memory: 72 MiB", "-ojson": `"measuredBytes": 75497472`, "-ohtml": "72 MiB",
	} {
		if _, stdout, stderr := run(t, "scope", argument, "--demo", "--prometheus", server); !strings.Contains(stdout, want) {
			t.Errorf("%s: want %q in\n%.3000s%s", argument, want, stdout, stderr)
		}
	}
}
