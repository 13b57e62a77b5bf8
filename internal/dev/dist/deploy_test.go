package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sigs.k8s.io/kustomize/api/krusty"
	"sigs.k8s.io/kustomize/kyaml/filesys"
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

func TestOnlyTheRecommendedCheckReadsLogsAndConfigMaps(t *testing.T) {
	for dir, want := range map[string]bool{"deploy": false, "deploy-recommended": true} {
		resources, err := krusty.MakeKustomizer(krusty.MakeDefaultOptions()).Run(filesys.MakeFsOnDisk(), filepath.Join("../../..", dir))
		if err != nil {
			t.Fatal(err)
		}
		text, err := resources.AsYaml()
		if err != nil {
			t.Fatal(err)
		}
		for _, part := range []string{"- --proxy-logs", "- pods/log", "name: mesh-audit-proxy-logs-check", "name: mesh-audit-configmaps-check"} {
			if strings.Contains(string(text), part) != want {
				t.Errorf("%s: want %t for %q", dir, want, part)
			}
		}
	}
}
