package plugin_test

import (
	"bytes"
	"context"
	"io"
	"strings"
	"testing"
	"time"

	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/mesh-audit/mesh-audit/plugin"
)

// An interrupt ends what does not heed it, too: here a read from a terminal on
// which nobody types.
func TestInterrupted(t *testing.T) {
	silent, typed := io.Pipe()
	defer func() { _ = typed.Close() }()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	go func() {
		_, _ = typed.Write([]byte("{")) // returns when the command has started to read
		cancel()
	}()
	var out, errs bytes.Buffer
	ended := make(chan int, 1)
	go func() {
		ended <- plugin.Main(ctx, []string{"verify", "--demo", "--config-dump", "-"}, genericiooptions.IOStreams{In: silent, Out: &out, ErrOut: &errs})
	}()
	select {
	case status := <-ended:
		if status != plugin.ExitUnread || out.String() != "Mesh: demo shop\n" || !strings.HasPrefix(errs.String(), "error: interrupted: ") {
			t.Errorf("exit status %d\n%s%s", status, out.String(), errs.String())
		}
	case <-time.After(20 * time.Second):
		t.Fatal("it does not end")
	}
}

type brokenReader struct{}

func (brokenReader) Read([]byte) (int, error) { panic("broken reader") }

// Another goroutine than the command's reads standard input.
func TestPanicAsksForABugReport(t *testing.T) {
	var out, errs bytes.Buffer
	status := plugin.Main(t.Context(), []string{"lint", "-f", "-"}, genericiooptions.IOStreams{In: brokenReader{}, Out: &out, ErrOut: &errs})
	for _, want := range []string{"Please report it at https://", "broken reader", "brokenReader.Read (interrupt_test.go:"} {
		if status != plugin.ExitUnread || !strings.Contains(errs.String(), want) {
			t.Errorf("exit status %d, and no %q in:\n%s", status, want, errs.String())
		}
	}
}
