//go:build unix

package plugin_test

import (
	"os/exec"
	"strings"
	"testing"
)

// BenchmarkRender compares the CPU time of --render with that of running Jsonnet twice and comparing its output.
func BenchmarkRender(b *testing.B) {
	base := repository{"main.jsonnet": `local metadata(i) = {name: 'app-' + i, namespace: 'shop', labels: {app: 'app-' + i}};
		std.flattenArrays([[
			{apiVersion: 'v1', kind: 'Pod', metadata: metadata(i), spec: {containers: [{name: 'app', image: 'app'}]}},
			{apiVersion: 'v1', kind: 'Service', metadata: metadata(i), spec: {selector: metadata(i).labels, ports: [{name: 'http', port: 80}]}},
		] for i in std.range(1, 100)])`}
	head := repository{"main.jsonnet": strings.Replace(base["main.jsonnet"], "100", "101", 1)}
	commitAll(b, base, head)
	b.Setenv("OUT", b.TempDir())
	cpuSeconds := func(script string) float64 {
		cmd := exec.Command("sh", "-ec", script)
		if output, err := cmd.CombinedOutput(); err != nil {
			b.Fatalf("%v\n%s", err, output)
		}
		return (cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()).Seconds()
	}
	cpuSeconds(`git show HEAD^:main.jsonnet > "$OUT/base.jsonnet"`)
	var rendered, separate float64
	for b.Loop() {
		rendered += cpuSeconds(`mesh-audit diff --base HEAD^ --fail-on lost --render 'jsonnet -y main.jsonnet'`)
		separate += cpuSeconds(`jsonnet -y "$OUT/base.jsonnet" > "$OUT/base.yaml"; jsonnet -y main.jsonnet > "$OUT/head.yaml"
			mesh-audit diff "$OUT/base.yaml" "$OUT/head.yaml" --fail-on lost`)
	}
	b.ReportMetric(rendered/separate, "x-separate-commands")
}
