// Command kubectl-mesh_audit is the kubectl plugin "kubectl mesh-audit".
package main

import (
	"context"
	"os"
	"os/signal"
	"runtime"
	"runtime/debug"
	"syscall"

	"github.com/go-logr/logr"
	_ "k8s.io/client-go/plugin/pkg/client/auth" // the kubeconfig's auth plugins
	"k8s.io/klog/v2"

	"github.com/mesh-audit/mesh-audit/plugin"
)

// newBallast allocates 128 MiB that are never touched, and so use no physical memory. They delay garbage collection,
// which a short command mostly does not need. The runtime clears a whole block if any part of it was used before, so the blocks are small.
// They would count toward GOGC and GOMEMLIMIT, so a user who sets either gets no ballast.
// Without it, lint of 300 services takes 1.15 times the CPU time and 0.8 times the memory (medians of three runs).
func newBallast() (blocks [16][]byte) {
	if isCollectorConfigured() {
		return blocks
	}
	defer debug.SetGCPercent(debug.SetGCPercent(-1))
	for i := range blocks {
		blocks[i] = make([]byte, 8<<20)
	}
	return blocks
}

// stopSignals includes SIGHUP, because the command of --render has its own session and would outlive a closed terminal.
func stopSignals() []os.Signal {
	signals := []os.Signal{os.Interrupt, syscall.SIGTERM}
	if !signal.Ignored(syscall.SIGHUP) { // nohup ignores it
		signals = append(signals, syscall.SIGHUP)
	}
	return signals
}

func main() {
	// A failure that Go cannot recover from, such as a stack overflow, would exit with 2, which means an invalid command line.
	debug.SetTraceback("crash")
	ballast := newBallast()
	klog.SetLogger(logr.Discard()) // the client's own log is not for users: what went wrong is reported
	ctx, stop := signal.NotifyContext(context.Background(), stopSignals()...)
	go func() { // the second signal ends the process at once
		<-ctx.Done()
		stop()
	}()
	go limitLargeHeaps(ctx)
	status := plugin.Main(ctx, os.Args[1:], plugin.OS())
	stop()
	runtime.KeepAlive(ballast)
	os.Exit(status)
}
