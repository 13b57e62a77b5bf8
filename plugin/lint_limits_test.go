package plugin_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/plugin"
)

// MA2021 checks proxies with 50,000 clusters in total. Here, each of 55 namespaces has 1,000.
func TestCommandForSkippedChecksWorks(t *testing.T) {
	t.Chdir(t.TempDir())
	var hosts, ports []string
	for i := range 100 {
		hosts = append(hosts, meshtest.EgressHost(i))
	}
	for i := range 10 {
		ports = append(ports, fmt.Sprintf("{name: http-%d, number: %d, protocol: HTTP}", i, 8000+i))
	}
	text := meshtest.Object("ServiceEntry", "team0/vendors", "hosts: ["+strings.Join(hosts, ", ")+"]",
		"ports: ["+strings.Join(ports, ", ")+"]")
	for i := range 55 {
		text += meshtest.Namespaces(fmt.Sprint("team", i)) + meshtest.Workload{Name: fmt.Sprint("team", i, "/client")}.String()
	}
	write(t, "mesh.yaml", text+`---
{apiVersion: networking.istio.io/v1alpha3, kind: EnvoyFilter, metadata: {name: typo, namespace: istio-system}, spec: {configPatches: [
  {applyTo: HTTP_FILTER, patch: {operation: REMOVE}, match: {context: SIDECAR_OUTBOUND, listener: {filterChain: {
    filter: {name: envoy.filters.network.http_connection_manager, subFilter: {name: typo}}}}}}]}}
`)
	const command = "lint --rule MA2021 --filename mesh.yaml"
	status, stdout, stderr := run(t, "lint", "--rule", "MA202", "-f", "mesh.yaml", "--fail-on", "warning")
	summary := strings.Join(strings.Fields(stdout), " ")
	if status != plugin.ExitOK || !strings.Contains(summary, "MA2021 skipped some checks") || !strings.HasSuffix(summary, command) {
		t.Errorf("exit code %d:\n%s%s", status, stdout, stderr)
	}
	_, stdout, _ = run(t, strings.Fields(command)...)
	if !strings.Contains(stdout, "warning[MA2021]") || strings.Contains(stdout, "skipped") {
		t.Errorf("%s:\n%s", command, stdout)
	}
}
