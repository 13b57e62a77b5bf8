// Command proxymem writes a directory for each measurement in a file, so that "envoys -memory" can repeat it.
package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/mesh-audit/mesh-audit/internal/dev/shape"
)

func main() {
	err := errors.New("usage: proxymem MEASUREMENTS DIRECTORY")
	if len(os.Args) == 3 {
		err = writeMeshes(os.Args[1], os.Args[2])
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func writeMeshes(measurements, output string) error {
	text, err := os.ReadFile(measurements)
	if err != nil {
		return err
	}
	number := 0
	for line := range bytes.Lines(text) {
		number++
		if err := writeMesh(line, filepath.Join(output, fmt.Sprintf("%03d", number))); err != nil {
			return fmt.Errorf("%s:%d: %w", measurements, number, err)
		}
	}
	return nil
}

func writeMesh(measurement []byte, dir string) error {
	var m struct{ Shape string }
	if err := json.Unmarshal(measurement, &m); err != nil {
		return err
	}
	parameters, err := shape.Parse(m.Shape)
	if err != nil {
		return err
	}
	description := fmt.Appendf(nil, `{"shape": %q, "workers": %d}`, m.Shape, parameters["concurrency"])
	return errors.Join(os.MkdirAll(dir, 0o750),
		os.WriteFile(filepath.Join(dir, "shape.json"), description, 0o600),
		os.WriteFile(filepath.Join(dir, "mesh.yaml"), shape.Mesh(parameters), 0o600),
		os.WriteFile(filepath.Join(dir, "changed.yaml"), shape.ChangedMesh(parameters), 0o600))
}
