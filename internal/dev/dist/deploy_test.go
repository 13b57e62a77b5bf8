package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestCheckUsesTheImageOfTheRelease(t *testing.T) {
	r := release{version: "v9.8.7", repository: "Example/mesh-tools", root: "../../..", out: t.TempDir()}
	if err := r.writeClusterManifests(); err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(filepath.Join(r.out, "mesh-audit-check.yaml"))
	if err != nil || !strings.Contains(string(text), " image: ghcr.io/example/mesh-tools:v9.8.7\n") {
		t.Errorf("%v\n%s", err, text)
	}
}
