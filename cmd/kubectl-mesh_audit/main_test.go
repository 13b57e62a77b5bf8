package main

import (
	"os"
	"os/signal"
	"slices"
	"syscall"
	"testing"
)

func TestHangupStopsUnlessIgnored(t *testing.T) {
	if got := stopSignals(); slices.Contains(got, os.Signal(syscall.SIGHUP)) == signal.Ignored(syscall.SIGHUP) {
		t.Errorf("got %v", got)
	}
}
