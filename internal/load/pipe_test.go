//go:build unix

package load_test

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/load"
)

// TestPipeInDirectory: nobody may ever write into a pipe that is met in a
// directory, so it is not waited for. One that is named is read.
func TestPipeInDirectory(t *testing.T) {
	dir := t.TempDir()
	const namespace = "apiVersion: v1\nkind: Namespace\nmetadata: {name: shop}\n"
	if err := os.WriteFile(filepath.Join(dir, "a.yaml"), []byte(namespace), 0o600); err != nil {
		t.Fatal(err)
	}
	pipe := filepath.Join(dir, "pipe.yaml")
	if err := syscall.Mkfifo(pipe, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(pipe, filepath.Join(dir, "link.yaml")); err != nil {
		t.Fatal(err)
	}
	r, err := load.Files(t.Context(), load.Options{Filenames: []string{dir}})
	if err != nil {
		t.Fatal(err)
	}
	if len(r.Objects) != 1 || len(r.Passed) != 2 {
		t.Errorf("%d objects, passed over %v; want the namespace and both pipes", len(r.Objects), r.Passed)
	}
	go func() { _ = os.WriteFile(pipe, []byte(namespace), 0o600) }()
	if r, err = load.Files(t.Context(), load.Options{Filenames: []string{pipe}}); err != nil || len(r.Objects) != 1 {
		t.Errorf("a pipe that was named: %d objects, %v", len(r.Objects), err)
	}
}
