// Package profiling records the CPU and heap profiles of one run, for go tool pprof.
package profiling

import (
	"bytes"
	"errors"
	"os"
	"runtime/metrics"
	"runtime/pprof"
	"time"
)

// Start begins to profile the process. Stopping writes PREFIX.cpu, and PREFIX.heap for the largest live heap.
func Start(prefix string) (stop func() error, err error) {
	var cpu bytes.Buffer
	err = pprof.StartCPUProfile(&cpu)
	if err != nil {
		return nil, err
	}
	done := make(chan struct{})
	heapWritten := make(chan error)
	go func() { heapWritten <- writeLargestHeap(prefix+".heap", done) }()
	return func() error {
		pprof.StopCPUProfile()
		close(done)
		return errors.Join(os.WriteFile(prefix+".cpu", cpu.Bytes(), 0o600), <-heapWritten)
	}, nil
}

// writeLargestHeap takes a profile whenever the live heap has grown by 5%, and writes the last one.
func writeLargestHeap(file string, done <-chan struct{}) error {
	var profile bytes.Buffer
	var threshold uint64 // in bytes
	samples := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	ticks := time.Tick(200 * time.Millisecond)
	for {
		metrics.Read(samples)
		if live := samples[0].Value.Uint64(); live >= threshold {
			threshold = live + live/20
			profile.Reset()
			err := pprof.WriteHeapProfile(&profile)
			if err != nil {
				return err
			}
		}
		select {
		case <-done:
			return os.WriteFile(file, profile.Bytes(), 0o600)
		case <-ticks:
		}
	}
}
