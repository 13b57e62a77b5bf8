package plugin

import (
	"bytes"
	"runtime"
	"testing"
	"weak"

	"k8s.io/cli-runtime/pkg/genericiooptions"
)

func TestMainReleasesItsStreams(t *testing.T) {
	out := &bytes.Buffer{}
	reference := weak.Make(out)
	if status := Main(t.Context(), []string{"scope", "--demo"}, genericiooptions.IOStreams{Out: out, ErrOut: out}); status != ExitOK {
		t.Fatalf("exit code %d", status)
	}
	for range 100 { // the command's goroutine can outlive Main briefly
		runtime.GC()
		if reference.Value() == nil {
			return
		}
	}
	t.Error("the output is still in memory")
}
