package plugin_test

import (
	"os"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

// metricsCommand implements "metrics FILE [LINE...]". It writes t.json from the lines of both, as meshtest.Metrics.Add describes.
func metricsCommand(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) == 0 {
		ts.Fatalf("usage: metrics FILE [LINE...]")
	}
	m := meshtest.Metrics{Today: time.Now().UTC()}
	m.Add(append(strings.Split(ts.ReadFile(args[0]), "\n"), args[1:]...)...)
	ts.Check(os.WriteFile(ts.MkAbs("t.json"), []byte(m.String()), 0o600))
}

var marchDate = regexp.MustCompile(`2026-03-\d\d`)

// redateCommand implements "redate", which keeps fixtures from expiring. In the script's files, it moves the dates of March 2026
// so that the 31st is today. $MARCH_1 to $MARCH_31 are the new dates.
func redateCommand(ts *testscript.TestScript, _ bool, _ []string) {
	const lastDay = 31
	for day := 1; day <= lastDay; day++ {
		ts.Setenv("MARCH_"+strconv.Itoa(day), time.Now().UTC().AddDate(0, 0, day-lastDay).Format(time.DateOnly))
	}
	move := func(date string) string { return ts.Getenv("MARCH_" + strings.TrimPrefix(date[len("2026-03-"):], "0")) }
	entries, err := os.ReadDir(ts.MkAbs("."))
	ts.Check(err)
	for _, entry := range entries {
		if entry.Type().IsRegular() {
			text := marchDate.ReplaceAllStringFunc(ts.ReadFile(entry.Name()), move)
			ts.Check(os.WriteFile(ts.MkAbs(entry.Name()), []byte(text), 0o600))
		}
	}
}
