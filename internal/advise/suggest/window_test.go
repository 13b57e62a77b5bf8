package suggest

import (
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic/timeline"
)

// withMetrics returns a month of calls from shop/web to api/a, and other series. Each is "CLIENT [SERVER] AGE [LABEL=VALUE...]".
func withMetrics(lines ...string) string {
	m := meshtest.Metrics{}
	m.Call("shop/web", "api/a", oldest)
	m.Call("api/a", "PassthroughCluster", oldest, "request_protocol=tcp")
	m.Add(lines...)
	return m.String()
}

func TestEvidenceOfEachClient(t *testing.T) {
	const narrowed, exempt = "default: ./* api/a.api@", "new: */*; default: ./* api/a.api@"
	other, saas := deployment("shop/new", 1, ""), external("ops/saas", "saas.example", 443, "TLS")
	own := func(hosts string) string { return object("Sidecar", "shop/default", "egress: [{hosts: ["+hosts+"]}]") }
	kept := object("Sidecar", "shop/new", "workloadSelector: {labels: {app: new}}, egress: [{hosts: ['*/*']}]") + own("./*, api/a.api@")
	for name, c := range map[string]struct{ mesh, series, want string }{
		"idle, but scraped":       {other, "shop/new 7", narrowed},
		"oldest day is partial":   {other, "shop/new 6", exempt},
		"not scraped":             {other, "", exempt},
		"seen only by its server": {other, "shop/new api/a 30 reporter=destination", exempt},
		"reports as a server":     {other + service("shop/new", httpPort), "api/a shop/new 30 reporter=destination", narrowed},
		"namespace Sidecar":       {other + own("./*, api/*"), "shop/new 2", ""},
		"still young":             {other + kept, "shop/new 6", ""},
		"narrowed later":          {other + kept, "shop/new 7", "new: ./*"},
		"idle CronJob": {cronJob("shop/job") + saas, "shop/job ops/b 9 reporter=destination",
			narrowed + " ops/b.ops@ ops/saas.example"},
		"scraped CronJob": {cronJob("shop/job") + saas + meshtest.MeshConfig("{}"), "shop/job ops/b 9", narrowed + " ops/b.ops@"},
		"scraped CronJob whose last call might be blocked": {cronJob("shop/job") + saas, "shop/job ops/b 9",
			narrowed + " api/b.api@ ops/b.ops@ ops/saas.example"},
		"finished Job":      {saas, "shop/migrate api/a 9 reporter=destination", narrowed + " ops/saas.example"},
		"malformed request": {"", "shop/web unknown 30", narrowed},
	} {
		t.Run(name, func(t *testing.T) {
			r := run(t, baseMesh()+c.mesh, withMetrics(c.series), Options{Namespace: "shop"})
			if got := summary(r); got != c.want {
				t.Errorf("got %q, want %q; skipped: %v", got, c.want, r.Skipped)
			}
		})
	}
}

func TestCSVDoesNotCoverUnscrapedNamespaces(t *testing.T) {
	snap, o := prepare(t, baseMesh()+deployment("data/db", 1, ""), withMetrics(), Options{})
	if err := o.Traffic.Read(strings.NewReader("shop,web,b.ops")); err != nil {
		t.Fatal(err)
	}
	r, err := Run(t.Context(), snap, o)
	if err != nil {
		t.Fatal(err)
	}
	if text := manifestsOf(t, r); strings.Contains(text, "namespace: data") || !strings.Contains(text, "ops/b.ops") {
		t.Errorf("got\n%s", text)
	}
}

func TestMissingDaysOfMonth(t *testing.T) {
	for text, want := range map[string]int{
		"2026-02-01/2026-03-05": 0, // February has no 29th to 31st
		"2026-01-01/2026-01-15,2026-02-01/2026-02-15,2026-03-01/2026-03-15": 31 - 15,
		"2026-01-01/2026-01-15,2026-03-16/2026-03-31":                       0,
		"2026-03-01/2026-03-30,2026-04-01/2026-04-30":                       1,
	} {
		var days timeline.Set
		err := days.UnmarshalText([]byte(text))
		if err != nil {
			t.Fatal(err)
		}
		if got := missingDaysOfMonth(days); got != want {
			t.Errorf("%s lacks %d days, want %d", text, got, want)
		}
	}
}
