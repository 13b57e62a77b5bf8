package migration

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

var podSuffix = regexp.MustCompile(`-[0-9a-z]+-00000\b`)

// Real ztunnels and an Envoy waypoint ran the last state of these migrations. Their results must hold from the first state on.
func TestRecordedMigrations(t *testing.T) {
	directories, err := filepath.Glob("../../../testdata/ztunnel/migrated-*")
	if err != nil || len(directories) < 3 {
		t.Fatalf("got the recordings %q: %v", directories, err)
	}
	for _, directory := range directories {
		t.Run(filepath.Base(directory), func(t *testing.T) {
			observed, err := os.ReadFile(filepath.Join(directory, "observed.txt"))
			must(t, err)
			var table []request
			for line := range strings.Lines(podSuffix.ReplaceAllString(string(observed), "")) {
				words := strings.Fields(line)
				host, path, _ := strings.Cut(strings.TrimPrefix(words[1], "http://"), "/")
				name, namespace, _ := strings.Cut(host, ".")
				_, server, _ := strings.Cut(strings.Join(words[2:], " "), "/") // empty for a status or a failure
				table = append(table, request{words[0], "GET", namespace + "/" + name, "/" + path, server})
			}
			original, err := os.ReadFile(filepath.Join(directory, "sidecars.yaml"))
			must(t, err)
			plan, _ := parse(t, ambientProfile+"---\n"+string(original)).migrate(t, Options{Force: true, Traffic: trafficOf(t, table)}, table)
			requireOnlyOrderLosses(t, plan)
		})
	}
}
