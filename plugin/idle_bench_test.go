//go:build unix

package plugin_test

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/plugin"
)

// BenchmarkIdleClients reports the cost of 1,000 Deployments at 0 replicas, relative to the same Deployments with one pod each.
func BenchmarkIdleClients(b *testing.B) {
	b.Chdir(b.TempDir())
	var workloads strings.Builder
	for i := range 1000 {
		workloads.WriteString(meshtest.Workload{Name: fmt.Sprint("shop/app", i)}.String())
	}
	for name, text := range map[string]string{
		"running.yaml": registryOnlyMesh + workloads.String(),
		"idle.yaml":    registryOnlyMesh + strings.ReplaceAll(workloads.String(), "replicas: 1", "replicas: 0"),
		"sidecar.yaml": meshtest.Object("Sidecar", "shop/default", "egress: [{hosts: [./*]}]"),
	} {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			b.Fatal(err)
		}
	}
	for _, name := range []string{"running", "idle"} {
		new(commandCost).add(b, "snapshot -f "+name+".yaml -o "+name+".snap")
	}
	for _, command := range []string{
		"lint -f %s.yaml", "diff -f sidecar.yaml --on %s.yaml", "lint -f %s.snap", "diff -f sidecar.yaml --on %s.snap",
	} {
		b.Run(strings.Fields(command)[0]+filepath.Ext(command), func(b *testing.B) {
			var running, idle commandCost
			for b.Loop() {
				running.add(b, fmt.Sprintf(command, "running"))
				idle.add(b, fmt.Sprintf(command, "idle"))
			}
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(idle.seconds/float64(b.N), "cpu-s")
			b.ReportMetric(idle.seconds/running.seconds, "cpu-ratio")
			b.ReportMetric(idle.allocations/running.allocations, "allocs-ratio")
			b.ReportMetric(idle.bytes/running.bytes, "bytes-ratio")
		})
	}
}

type commandCost struct{ seconds, allocations, bytes float64 }

func processCost(b *testing.B) commandCost {
	b.Helper()
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		b.Fatal(err)
	}
	var memory runtime.MemStats
	runtime.ReadMemStats(&memory)
	return commandCost{float64(usage.Utime.Nano()+usage.Stime.Nano()) / 1e9, float64(memory.Mallocs), float64(memory.TotalAlloc)}
}

func (c *commandCost) add(b *testing.B, command string) {
	b.Helper()
	system := plugin.OS()
	system.Out = io.Discard
	runtime.GC()
	before := processCost(b)
	if status := plugin.Main(b.Context(), strings.Fields(command), system); status > 1 {
		b.Fatalf("%s: exit status %d", command, status)
	}
	after := processCost(b)
	c.seconds += after.seconds - before.seconds
	c.allocations += after.allocations - before.allocations
	c.bytes += after.bytes - before.bytes
}
