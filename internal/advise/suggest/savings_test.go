package suggest

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
)

func totalBytes(t *testing.T, manifests string) int64 {
	t.Helper()
	snap, _ := prepare(t, manifests, "", Options{})
	a, err := audit.Run(snap, audit.Options{Brief: true, Sizes: true})
	if err != nil {
		t.Fatal(err)
	}
	return a.Mesh.Totals.Bytes
}

// TestCostOfAccessLogs applies the printed manifests, and measures the mesh again.
func TestCostOfAccessLogs(t *testing.T) {
	const observed = webToA + "api,a,b.api\napi,b,a.api\n"
	const metrics = "metrics: [{providers: [{name: prometheus}]}]"
	for name, c := range map[string]struct {
		existing   string // the namespace and name of a Telemetry resource without logs
		extra      string
		options    Options
		namespaces string
	}{
		"whole mesh":              {namespaces: "api shop"},
		"one namespace":           {options: Options{Namespace: "shop"}, namespaces: "shop"},
		"large unscoped sidecars": {extra: deployment("data/db", 40, ""), options: Options{Top: 2}, namespaces: "api shop"},
		"existing resource":       {existing: "api/own", namespaces: "api shop"},
	} {
		t.Run(name, func(t *testing.T) {
			mesh, existing := baseMesh()+meshConfig("{}")+c.extra, ""
			if c.existing != "" {
				existing = object("Telemetry", c.existing, metrics)
			}
			r := run(t, mesh+existing, observed, c.options)
			mesh += "---\n" + manifestsOf(t, r)
			var namespaces []string
			var settings string
			var added int64
			for _, s := range r.AccessLogs {
				namespaces = append(namespaces, s.Object.Namespace)
				added += s.AddedBytes
				settings += "---\n" + s.YAML
				if s.Update {
					header, _, _ := strings.Cut(existing, "spec:")
					settings = header + s.YAML + "  " + metrics + "\n"
				}
			}
			if got := strings.Join(namespaces, " "); got != c.namespaces {
				t.Fatalf("settings in %q, want %q", got, c.namespaces)
			}
			alone, logged := totalBytes(t, mesh+existing), totalBytes(t, mesh+settings)
			if added <= 0 || added != logged-alone || r.SavingWithAccessLogs.Bytes != r.Bytes-logged {
				t.Errorf("stated +%d and %+v, but the sizes are %d, %d and %d", added, r.SavingWithAccessLogs, r.Bytes, alone, logged)
			}
			if both := totalBytes(t, mesh+strings.ReplaceAll(settings, "CLIENT", "CLIENT_AND_SERVER")); both <= logged {
				t.Errorf("logging both directions takes %d bytes, and the setting takes %d", both, logged)
			}
		})
	}
}

// team returns a namespace of applications that call nothing, with the usual namespace Sidecar.
func team(namespace string, applications int) string {
	text := object("Sidecar", namespace+"/default", "egress: [{hosts: [./*, istio-system/*]}]")
	for i := range applications {
		id := fmt.Sprint(namespace, "/app", i)
		text += deployment(id, 1, "") + service(id, fmt.Sprintf("ports: [{name: http, port: %d}]", 8000+i))
	}
	return text
}

func TestLargerSavingIsReported(t *testing.T) {
	var withoutProxies string
	for i := range 30 {
		withoutProxies += service(fmt.Sprint("shop/unused", i), httpPort)
	}
	dominant := deployment("shop/web", 1, "") + withoutProxies + object("Sidecar", "shop/default", "egress: [{hosts: [~/*]}]")
	for name, c := range map[string]struct {
		mesh string
		want bool
	}{
		"namespace Sidecars":          {team("shop", 8) + team("api", 8), true},
		"one application in each":     {team("shop", 1) + team("api", 1), false},
		"beside a dominant namespace": {dominant + team("api", 8), true},
	} {
		t.Run(name, func(t *testing.T) {
			r := run(t, c.mesh, "", Options{})
			i := slices.IndexFunc(r.Levels, func(l LevelSummary) bool { return l.SavesMuchMore })
			if len(r.Proposals) > 0 || i >= 0 != c.want {
				t.Fatalf("proposals: %s; levels: %+v", summary(r), r.Levels)
			}
			if !c.want {
				return
			}
			// The estimate omits the listeners that several services share, so it can be lower than the real saving.
			estimated, exact := r.Levels[i].SavedBytes, run(t, c.mesh, "", Options{Per: r.Levels[i].Level}).Selected.Saving.Bytes
			if estimated > exact*11/10 || estimated < exact*7/10 {
				t.Errorf("estimated %d bytes, but the level saves %d", estimated, exact)
			}
		})
	}
}

func TestGatewayFilterWithEastWestGateway(t *testing.T) {
	const passthrough = `{port: {number: 15443, name: tls, protocol: TLS}, hosts: ["*.local"], tls: {mode: AUTO_PASSTHROUGH}}`
	const http = `{port: {number: 8080, name: http, protocol: HTTP}, hosts: ["*"]}`
	gateway := func(servers string) string {
		return object("Deployment", "edge/in", `selector: {matchLabels: {app: in}},
  template: {spec: {containers: [{name: istio-proxy, image: auto}]},
  metadata: {labels: {app: in}, annotations: {inject.istio.io/templates: gateway}}}`) +
			object("Gateway", "edge/in", "selector: {app: in}, servers: ["+servers+"]")
	}
	combined := gateway(passthrough+", "+http) +
		object("VirtualService", "edge/in", `hosts: ["*"], gateways: [in], http: [{route: [{destination: {host: web.shop@}}]}]`)
	filter := object("EnvoyFilter", "edge/lua", `configPatches: [{applyTo: CLUSTER, patch: {operation: MERGE, value: {connect_timeout: 1s}}}]`)
	const crossing = webToA + "edge,in,a.api\n"
	for name, c := range map[string]struct {
		mesh, observed string
		want           bool
	}{
		"no traffic data":                    {gateway(passthrough), "", true},
		"observed connections":               {gateway(passthrough), crossing, true},
		"patched, but without routes":        {gateway(passthrough) + filter, crossing, true},
		"also an ingress gateway":            {combined, crossing, true},
		"a patch might select other cluster": {combined + filter, crossing, false},
	} {
		t.Run(name, func(t *testing.T) {
			r := run(t, baseMesh()+c.mesh, c.observed, Options{})
			if got := slices.ContainsFunc(r.Notes, func(n Note) bool { return n.Kind == GatewayClusterFilter }); got != c.want {
				t.Errorf("proposed: %t; skipped: %v", got, r.Skipped)
			}
		})
	}
}

func TestSidecarsOnlyKeepsTheSidecars(t *testing.T) {
	all, only := run(t, baseMesh(), webToA, Options{}), run(t, baseMesh(), webToA, Options{SidecarsOnly: true})
	if len(all.Notes) == 0 || len(only.Notes) > 0 || manifestsOf(t, all) != manifestsOf(t, only) {
		t.Errorf("notes: %v and %v; Sidecars: %q and %q", all.Notes, only.Notes, summary(all), summary(only))
	}
}
