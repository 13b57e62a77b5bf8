package selfcheck_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// The conformance module compiles the credential package through a link to each file. The short CI run does not build that module.
func TestConformanceLinksEveryCredentialFile(t *testing.T) {
	files, err := filepath.Glob("internal/resource/credential/*.go")
	if err != nil || len(files) == 0 {
		t.Fatalf("found %d files: %v", len(files), err)
	}
	for _, file := range files {
		if strings.HasSuffix(file, "_test.go") {
			continue
		}
		if _, err := os.Lstat("conformance/internal/credential/" + filepath.Base(file)); err != nil {
			t.Errorf("link %s into the conformance module: %v", file, err)
		}
	}
}
