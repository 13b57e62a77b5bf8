package profiling_test

import (
	"bytes"
	"compress/gzip"
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/lib/profiling"
)

func profile(t *testing.T, prefix string) error {
	t.Helper()
	stop, err := profiling.Start(prefix)
	if err != nil {
		t.Fatal(err)
	}
	return stop()
}

// A profile is a compressed protocol buffer whose string table names the sample types.
func TestProfilesAreWritten(t *testing.T) {
	prefix := filepath.Join(t.TempDir(), "run")
	err := profile(t, prefix)
	if err != nil {
		t.Fatal(err)
	}
	for suffix, sampleType := range map[string]string{".cpu": "nanoseconds", ".heap": "inuse_space"} {
		compressed, err := os.ReadFile(prefix + suffix)
		if err != nil {
			t.Fatal(err)
		}
		reader, err := gzip.NewReader(bytes.NewReader(compressed))
		if err != nil {
			t.Fatal(err)
		}
		content, err := io.ReadAll(reader)
		if err != nil || !bytes.Contains(content, []byte(sampleType)) {
			t.Errorf("%s lacks %s (error: %v)", suffix, sampleType, err)
		}
	}
}

func TestMissingDirectoryIsReported(t *testing.T) {
	err := profile(t, filepath.Join(t.TempDir(), "missing", "run"))
	if !errors.Is(err, os.ErrNotExist) {
		t.Errorf("got %v, want an error for the missing directory", err)
	}
}
