//go:build linux

package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/mesh-audit/mesh-audit/conformance/internal/live"
)

// recordAmbient runs one mesh on ztunnels. TestZtunnelRecordings in internal/analyze/explain describes the format of observed.txt.
func recordAmbient(ctx context.Context, dir string) error {
	text, err := os.ReadFile(filepath.Join(dir, "observed.txt"))
	if err != nil {
		return err
	}
	objects, proxies, err := generate(ctx, filepath.Join(dir, "mesh.yaml"))
	if err != nil {
		return err
	}
	m, err := live.Start(ctx, live.Options{Ztunnel: *ztunnel, CNIRules: *cniRules, Dir: *isolated}, objects, proxies)
	if err != nil {
		return err
	}
	var lines []string
	for line := range strings.Lines(string(text)) {
		words := strings.Fields(line)
		if len(words) < 2 || !strings.HasPrefix(words[1], "tcp://") {
			return fmt.Errorf("observed.txt:%d: expected CLIENT tcp://HOST:PORT", len(lines)+1)
		}
		results, err := m.Connect(ctx, words[0], words[1])
		if err != nil {
			return fmt.Errorf("observed.txt:%d: %w", len(lines)+1, err)
		}
		lines = append(lines, strings.Join(append(words[:2], results...), " "))
	}
	fmt.Printf("%s: %d requests, %d rejected updates\n", dir, len(lines), len(m.Rejections()))
	return writeConnections(dir, lines)
}

func writeConnections(dir string, lines []string) error {
	return os.WriteFile(filepath.Join(dir, "observed.txt"), []byte(strings.Join(lines, "\n")+"\n"), fileMode)
}
