package plugin_test

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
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
