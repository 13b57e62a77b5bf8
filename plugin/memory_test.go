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

func TestNextCollection(t *testing.T) {
	const wanted = 1000
	for live, want := range map[uint64]uint64{100: wanted, 860: wanted, 900: 1035, 1100: 1265, 1200: 1400, 10_000: 19_000} {
		if got := nextCollection(live, wanted); got != want {
			t.Errorf("with %d bytes alive: got %d, want %d", live, got, want)
		}
	}
}
