package main

import (
	"fmt"
	"runtime"
	"syscall"
	"time"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/dev/bigmesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// measure prints the processor time from a snapshot of the mesh to the result,
// names and bytes of all proxies: the least of a few runs, which collect garbage
// as the plugin does.
func measure(shape bigmesh.Shape) error {
	ballast := make([]byte, 128<<20)
	defer runtime.KeepAlive(ballast)
	snap := snapshotOf(shape)
	const runs = 5
	least := time.Duration(0)
	for i := range runs {
		start := processorTime()
		if _, err := audit.Run(snap, audit.Options{Brief: true}); err != nil {
			return err
		}
		if used := processorTime() - start; i == 0 || used < least {
			least = used
		}
	}
	fmt.Println(least)
	return nil
}

func snapshotOf(shape bigmesh.Shape) *snapshot.Snapshot {
	b := snapshot.NewBuilder()
	for o := range shape.Objects() {
		b.Add(o, result.Source{})
	}
	return b.Build()
}

// processorTime is what the process has used so far, user and system.
func processorTime() time.Duration {
	var use syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &use); err != nil {
		return 0
	}
	return time.Duration(use.Utime.Nano() + use.Stime.Nano())
}
