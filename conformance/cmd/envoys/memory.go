//go:build linux

package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/mesh-audit/mesh-audit/conformance/internal/live"
	"github.com/mesh-audit/mesh-audit/conformance/internal/sent"
)

// measure prints the memory of the only proxy of a mesh, as a line of JSON. internal/dev/shape/cmd writes the directory.
// The result is also kept there, so that an interrupted run can resume.
func measure(ctx context.Context, dir string) error {
	kept := filepath.Join(dir, "measured.json")
	if line, err := os.ReadFile(kept); err == nil {
		_, err = os.Stdout.Write(line)
		return err
	}
	var description struct {
		Shape   string
		Workers int
	}
	text, err := os.ReadFile(filepath.Join(dir, "shape.json"))
	if err != nil {
		return err
	}
	if err := json.Unmarshal(text, &description); err != nil {
		return err
	}
	var versions []*sent.Proxy
	for _, name := range []string{"mesh.yaml", "changed.yaml"} {
		_, proxies, err := generate(ctx, filepath.Join(dir, name))
		if err != nil {
			return err
		}
		if len(proxies) != 1 {
			return fmt.Errorf("%s has %d proxies instead of one", name, len(proxies))
		}
		versions = append(versions, proxies[0])
	}
	memory, err := live.MeasureMemory(ctx, live.Options{Envoy: *envoy, Dir: *isolated, Workers: description.Workers}, versions[0], versions[1])
	if err != nil {
		return err
	}
	line := fmt.Appendf(nil, "{\"shape\":%q,\"anonMiB\":%.1f,\"peakMiB\":%.1f}\n", description.Shape, memory.Start, memory.Peak)
	_, err = os.Stdout.Write(line)
	return errors.Join(err, os.WriteFile(kept, line, fileMode))
}
