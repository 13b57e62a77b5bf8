package project

import (
	"runtime/debug"
	"testing"
)

// "go install" sets no linker flags, and downloads from the module path.
func TestDefaultIsTheModulePath(t *testing.T) {
	info, _ := debug.ReadBuildInfo()
	if want := "https://" + info.Main.Path; URL() != want {
		t.Errorf("got %s, want %s", URL(), want)
	}
}
