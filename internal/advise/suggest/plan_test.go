package suggest

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

func maintaining(namespace, name string) *Destination {
	meta := snapshot.Meta{Kind: "Sidecar", Namespace: namespace, Name: name}
	return &Destination{Maintained: map[snapshot.Key]bool{meta.Key(): true}}
}

func TestWorkloadSidecarsInherit(t *testing.T) {
	const calls = "shop,web,a.api\nshop,cart,b.api\n"
	const halfOfOps = "shop,cart,a.ops\nshop,cart,b.ops\nshop,cart,c.ops\nshop,cart,d.ops\nshop,web,e.ops\n"
	const generated = "generated: api/a.api.svc api/b.api.svc\n"
	const both = "api/a.api@, api/b.api@"
	for name, c := range map[string]struct{ hosts, origins, observed, want string }{
		"a neighbor's host":          {both, generated, calls, "api/a.api@"},
		"a Sidecar without origins":  {both, "", calls, "api/a.api@ api/b.api@"},
		"malformed origins":          {both, generated + "web uses b.api.svc", calls, "api/a.api@ api/b.api@"},
		"a host that was added":      {both + ", api/c.api@", generated, calls, "api/a.api@ api/c.api@"},
		"an added host of cart":      {both + ", api/c.api@", generated, calls + "shop,cart,c.api\n", "api/a.api@ api/c.api@"},
		"a host that web once used":  {both, generated + "web uses: b.api.svc", calls, "api/a.api@ api/b.api@"},
		"a host that cart once used": {both, generated + "cart uses: b.api.svc", "shop,web,a.api\nshop,cart,a.api\n", "api/a.api@"},
		"a renamed workload":         {both, generated + "site uses: b.api.svc", calls, "api/a.api@ api/b.api@"},
		"a wildcard that was added":  {"api/*", "", calls, "api/*"},
		"a generated wildcard":       {"ops/*", "generated: ops/*", halfOfOps, "ops/e.ops@"},
		"an earlier use of a wildcard": {
			"ops/*", "generated: ops/*\nweb uses: a.ops.svc", halfOfOps, "ops/a.ops@ ops/e.ops@",
		},
		"a wildcard that was added for a mostly needed namespace": {
			"ops/*, ops/a.ops@", "generated: ops/a.ops.svc", halfOfOps, "ops/*",
		},
		"a host that was added before its namespace was mostly needed": {
			"ops/a.ops@, ops/b.ops@, ops/c.ops@, ops/d.ops@, ops/e.ops@, ops/j.ops@",
			"generated: ops/a.ops.svc ops/b.ops.svc ops/c.ops.svc ops/d.ops.svc ops/e.ops.svc", halfOfOps, "ops/e.ops@ ops/j.ops@",
		},
		"istiod's namespace": {both + ", istio-system/*", generated, calls, "api/a.api@ istio-system/*"},
	} {
		t.Run(name, func(t *testing.T) {
			annotated := fmt.Sprintf("name: default, annotations: {%s: %q}", snapshot.OriginsAnnotation, c.origins)
			mesh := baseMesh() + deployment("shop/cart", 1, "") + service("shop/cart", httpPort) +
				strings.Replace(object("Sidecar", "shop/default", "egress: [{hosts: [./*, "+c.hosts+"]}]"), "name: default", annotated, 1)
			snap, o := prepare(t, mesh, c.observed, Options{Per: PerWorkload, Namespace: "shop", Destination: maintaining("shop", "default")})
			r, err := Run(t.Context(), snap, o)
			if err != nil {
				t.Fatal(err)
			}
			if want := "web: ./web.shop@ " + c.want; !slices.Contains(strings.Split(summary(r), "; "), want) {
				t.Errorf("got %q, want %q", summary(r), want)
			}
		})
	}
}

func TestFoldedOriginsAreIgnored(t *testing.T) {
	if o := parseOrigins("generated: api/a.api.svc web uses: a.api.svc\n"); len(o.generated)+len(o.used) > 0 {
		t.Errorf("got %q", o)
	}
}

func FuzzOrigins(f *testing.F) {
	f.Add("generated: bank/* api/a.api.svc\nweb uses: a.api.svc\nany workload uses: b.example\n")
	f.Fuzz(func(t *testing.T, text string) {
		once := parseOrigins(text).String()
		if twice := parseOrigins(once).String(); twice != once {
			t.Errorf("%q becomes %q, and then %q", text, once, twice)
		}
	})
}

func TestFallbackHostsAreNotUnused(t *testing.T) {
	mesh := baseMesh() + deployment("shop/cart", 1, "") +
		object("Sidecar", "shop/default", "egress: [{hosts: [./*, api/a.api@, api/b.api@, api/c.api@]}]") +
		object("Sidecar", "shop/web", "workloadSelector: {labels: {app: web}}, egress: [{hosts: [./*, api/a.api@]}]")
	r := run(t, mesh, "shop,web,a.api\nshop,cart,b.api\n", Options{Namespace: "shop"})
	if len(r.Unused) != 1 || !slices.Equal(r.Unused[0].Hosts, []string{expand("api/c.api@")}) {
		t.Errorf("unused: %+v", r.Unused)
	}
}

func TestPlanKeepsTheWildcardsOfAnUpdate(t *testing.T) {
	mesh := baseMesh() + object("Sidecar", "shop/default", "egress: [{hosts: [./*, api/*]}]")
	for _, isMaintained := range []bool{false, true} {
		r := run(t, mesh, webToA, Options{AsUpdate: func(o *Options) {
			if isMaintained {
				o.Destination = maintaining("shop", "default")
			}
		}})
		editsShop := slices.ContainsFunc(r.Plan.Steps, func(s PlanStep) bool { return slices.Contains(s.Namespaces, "shop") })
		if editsShop == isMaintained {
			t.Errorf("maintained: %t; steps: %+v", isMaintained, r.Plan.Steps)
		}
	}
}

func TestOverheadsEqualTheSavingOfAnEdit(t *testing.T) {
	ports := func(protocol string) string {
		return deployment("shop/web", 2, "") + service("shop/web", "ports: [{name: a, port: 80"+protocol+"}, {name: b, port: 81"+protocol+"}]")
	}
	declared := ports(", appProtocol: http")
	for name, c := range map[string]struct {
		mesh string
		want OverheadKind
	}{
		"mesh configuration": {declared + meshConfig("{accessLogFile: /dev/stdout, accessLogEncoding: JSON}"), LoggedRequests},
		"Telemetry":          {declared + object("Telemetry", "shop/logs", "accessLogging: [{providers: [{name: envoy}]}]"), LoggedRequests},
		"ports":              {ports(""), UndeclaredProtocols},
	} {
		t.Run(name, func(t *testing.T) {
			r, without := run(t, c.mesh, "", Options{DeclaredOnly: true}), run(t, declared, "", Options{DeclaredOnly: true})
			saved := r.Bytes - r.Selected.Saving.Bytes - (without.Bytes - without.Selected.Saving.Bytes)
			if len(without.Overheads) > 0 || len(r.Overheads) != 1 || r.Overheads[0].Kind != c.want || r.Overheads[0].Bytes != saved {
				t.Errorf("got %+v, and %+v without the cause; want %d bytes", r.Overheads, without.Overheads, saved)
			}
		})
	}
}

func TestHelmAdvice(t *testing.T) {
	for flag, want := range map[string]bool{
		"s[0].matchLabels.mesh=true,s[0].key=a": true, "s[0].values={a,2024}": true, "s[0].matchLabels.mesh=on,s[0].values={a1,truest}": false,
	} {
		if got := strings.Contains(helmAdvice([]string{"--set-mesh", flag}), "--set-string"); got != want {
			t.Errorf("%s: got %t", flag, got)
		}
	}
}
