package plugin_test

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

// Twenty equal namespaces cause more than one Service with five ports, but only that Service is something to act on.
func TestScopeRowsThatSpanNamespaces(t *testing.T) {
	var mesh strings.Builder
	mesh.WriteString(`apiVersion: v1
kind: Service
metadata: {name: wide, namespace: team-00}
spec: {ports: [{name: a, port: 1}, {name: b, port: 2}, {name: c, port: 3}, {name: d, port: 4}, {name: e, port: 5}]}
`)
	for i := range 20 {
		fmt.Fprintf(&mesh, `---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: team-%02[1]d}, spec: {ports: [{name: http, port: 80}]}}
---
{apiVersion: v1, kind: Pod, metadata: {name: web, namespace: team-%02[1]d}, spec: {containers: [{name: app, image: app}]}}
`, i)
	}
	file := filepath.Join(t.TempDir(), "mesh.yaml")
	write(t, file, mesh.String())
	_, out, errs := run(t, "scope", "-f", file, "--inject", "all")
	for _, want := range []string{`WHY\nService team-00/wide .*\n20 other Services `, `\n20 +in team-00, team-01 \+18 `} {
		if !regexp.MustCompile(want).MatchString(out) {
			t.Errorf("no match for %q:\n%s%s", want, out, errs)
		}
	}
}

// The proxies have the same configuration, but Envoy needs far more memory with 64 workers than with 2.
func TestScopeRowShowsTheRangeOfMemory(t *testing.T) {
	for workers, want := range map[int]string{2: `\n10 .* \d+ MiB +default`, 64: `\n10 .* \d+-\d+ MiB +default`} {
		mesh := meshtest.Namespaces("shop")
		for i := range 9 {
			mesh += meshtest.Workload{Name: fmt.Sprint("shop/app", i)}.String()
		}
		mesh += meshtest.Workload{Name: "shop/large", Annotations: fmt.Sprintf("proxy.istio.io/config: 'concurrency: %d'", workers)}.String()
		if _, out, errs := run(t, "scope", "-f", saveText(t, "mesh.yaml", mesh)); !regexp.MustCompile(want).MatchString(out) {
			t.Errorf("%d workers: no match for %q:\n%s%s", workers, want, out, errs)
		}
	}
}

// Each of five equal Services causes nearly a fifth of the bytes.
func TestNarrowScopeKeepsLargeRows(t *testing.T) {
	t.Setenv("COLUMNS", "80")
	mesh := meshtest.Namespaces("shop") + meshtest.Workload{Name: "shop/web"}.String()
	for i := range 5 {
		var ports []string
		for port := range 20 {
			ports = append(ports, fmt.Sprintf("{name: p%d, port: %[1]d}", 1000+100*i+port))
		}
		mesh += meshtest.Object("Service", fmt.Sprint("monitoring/node-exporter-", i), "ports: ["+strings.Join(ports, ", ")+"]")
	}
	_, out, errs := run(t, "scope", "-f", saveText(t, "mesh.yaml", mesh))
	if !regexp.MustCompile(`WHY\n(Service monitoring/node-exporter-\d .* 20 ports.*\n){5}\n`).MatchString(out) {
		t.Errorf("want five rows of one line:\n%s%s", out, errs)
	}
}

func TestScopeShortensGeneratedNames(t *testing.T) {
	const generated = "recommendations-predictor-default-00017-private-a1b2c3d4e5f6"
	file := saveText(t, "mesh.yaml", meshtest.Namespaces("shop")+httpServer("shop/web")+httpServer("shop/"+generated))
	if _, out, _ := run(t, "scope", "-f", file, "--by", "resource"); !strings.Contains(out, generated) {
		t.Errorf("piped output must keep the name:\n%s", out)
	}
	t.Setenv("COLUMNS", "100")
	_, out, _ := run(t, "scope", "-f", file, "--by", "resource")
	for _, want := range []string{`\nService shop/recomm\S+…\S*a1b2c3d4e5f6 .*endpoint`, `\nService shop/web .*endpoint`} {
		if !regexp.MustCompile(want).MatchString(out) {
			t.Errorf("no match for %q:\n%s", want, out)
		}
	}
}

// A pod that captures DNS gets a listener for each ServiceEntry, instead of one for their port.
func TestScopeRowShowsTheRangeOfListeners(t *testing.T) {
	mesh := meshtest.Namespaces("shop")
	for i := range 60 {
		mesh += meshtest.Object("Service", fmt.Sprint("shop/web", i), "ports: [{name: http, port: 80}]")
	}
	for i := range 9 {
		mesh += meshtest.Workload{Name: fmt.Sprint("shop/app", i)}.String()
	}
	for i := range 3 {
		mesh += meshtest.Object("ServiceEntry", fmt.Sprint("shop/db", i),
			fmt.Sprintf("hosts: [db%d.example], resolution: DNS, ports: [{number: 5432, name: tcp, protocol: TCP}]", i))
	}
	const capturesDNS = `proxy.istio.io/config: 'proxyMetadata: {ISTIO_META_DNS_CAPTURE: "true"}'`
	for i := range 3 {
		mesh += meshtest.Workload{Name: fmt.Sprint("shop/dns", i), Annotations: capturesDNS}.String()
	}
	file := saveText(t, "mesh.yaml", mesh)
	_, out, errs := run(t, "scope", "-f", file)
	if !regexp.MustCompile(`\n12 .* 4-6 `).MatchString(out) { // both have the two virtual listeners, and one for port 80
		t.Errorf("want one row with 4-6 listeners:\n%s%s", out, errs)
	}
	_, out, errs = run(t, "scope", "-f", file, "-o", `jsonpath={range .proxies[*]}{.counts.lds}{end}`)
	if out != "444444444666" {
		t.Errorf("the proxies have these numbers of listeners: %s%s", out, errs)
	}
}
