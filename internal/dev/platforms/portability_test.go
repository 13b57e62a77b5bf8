package platforms_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// gnuSed matches -i without a suffix, GNU's own options, \n in a replacement, and text on the line of an a, i or c command.
var gnuSed = regexp.MustCompile(`(^|[^.\w])sed( -\w+)* (-[Een]*[irsz] |--|.*(s/[^/]*/[^/]*\\n|/[aic]\\ ))`)

// TestScriptsRunOnMacOS checks the scripts of "make test-quick".
func TestScriptsRunOnMacOS(t *testing.T) {
	scripts, err := filepath.Glob("../../../plugin/testdata/script/*.txtar")
	if err != nil || len(scripts) == 0 {
		t.Fatalf("no scripts found: %v", err)
	}
	for _, script := range scripts {
		text, err := os.ReadFile(script)
		if err != nil {
			t.Fatal(err)
		}
		for i, line := range strings.Split(string(text), "\n") {
			if gnuSed.MatchString(line) {
				t.Errorf("%s:%d: only GNU sed accepts this command. To edit a file, follow sed with \"cp stdout FILE\"", script, i+1)
			}
		}
	}
}
