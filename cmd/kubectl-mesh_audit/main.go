// Command kubectl-mesh_audit is the kubectl plugin "kubectl mesh-audit".
package main

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"runtime"
	"runtime/debug"
	"syscall"

	"github.com/go-logr/logr"
	_ "k8s.io/client-go/plugin/pkg/client/auth" // the kubeconfig's auth plugins
	"k8s.io/klog/v2"

	"github.com/mesh-audit/mesh-audit/internal/lib/gctuning"
	"github.com/mesh-audit/mesh-audit/internal/lib/profiling"
	"github.com/mesh-audit/mesh-audit/plugin"
)

// stopSignals includes SIGHUP, because the command of --render has its own session and would outlive a closed terminal.
func stopSignals() []os.Signal {
	signals := []os.Signal{os.Interrupt, syscall.SIGTERM}
	if !signal.Ignored(syscall.SIGHUP) { // nohup ignores it
		signals = append(signals, syscall.SIGHUP)
	}
	return signals
}

// startProfiles profiles the command if MESH_AUDIT_PROFILE specifies a path prefix. A failure does not affect the exit code.
func startProfiles() (stop func()) {
	prefix := os.Getenv("MESH_AUDIT_PROFILE")
	if prefix == "" {
		return func() {}
	}
	write, err := profiling.Start(prefix)
	return func() {
		if err == nil {
			err = write()
		}
		if err != nil {
			fmt.Fprintln(os.Stderr, "warning: MESH_AUDIT_PROFILE:", err)
		}
	}
}

func main() {
	// A failure that Go cannot recover from, such as a stack overflow, would exit with 2, which means an invalid command line.
	debug.SetTraceback("crash")
	ballast := gctuning.NewBallast()
	klog.SetLogger(logr.Discard()) // the client's own log is not for users: what went wrong is reported
	ctx, stop := signal.NotifyContext(context.Background(), stopSignals()...)
	go func() { // the second signal ends the process at once
		<-ctx.Done()
		stop()
	}()
	go gctuning.LimitLargeHeaps(ctx)
	stopProfiles := startProfiles()
	status := plugin.Main(ctx, os.Args[1:], plugin.OS())
	stopProfiles()
	stop()
	runtime.KeepAlive(ballast)
	os.Exit(status)
}
