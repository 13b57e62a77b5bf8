package plugin_test

import (
	"os"
	"strings"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

// metricsCommand implements "metrics FILE [LINE...]". It writes t.json from the lines of both, as meshtest.Metrics.Add describes.
func metricsCommand(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) == 0 {
		ts.Fatalf("usage: metrics FILE [LINE...]")
	}
	var m meshtest.Metrics
	m.Add(append(strings.Split(ts.ReadFile(args[0]), "\n"), args[1:]...)...)
	ts.Check(os.WriteFile(ts.MkAbs("t.json"), []byte(m.String()), 0o600))
}
