package main

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"sigs.k8s.io/kustomize/api/krusty"
	"sigs.k8s.io/kustomize/kyaml/filesys"
)

var imageField = regexp.MustCompile(`image: \S+`)

// writeClusterManifests writes the daily check, with the image of this release, and the alerts.
func (r *release) writeClusterManifests() error {
	deploy := filepath.Join(r.root, "deploy")
	resources, err := krusty.MakeKustomizer(krusty.MakeDefaultOptions()).Run(filesys.MakeFsOnDisk(), deploy)
	if err != nil {
		return err
	}
	check, err := resources.AsYaml()
	if err != nil {
		return err
	}
	check = imageField.ReplaceAllLiteral(check, []byte("image: ghcr.io/"+strings.ToLower(r.repository)+":"+r.version))
	alerts, err := os.ReadFile(filepath.Join(deploy, "alerts.yaml"))
	if err != nil {
		return err
	}
	return errors.Join(os.WriteFile(filepath.Join(r.out, "mesh-audit-check.yaml"), check, 0o644),
		os.WriteFile(filepath.Join(r.out, "mesh-audit-alerts.yaml"), alerts, 0o644))
}
