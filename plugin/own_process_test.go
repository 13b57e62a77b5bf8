package plugin_test

import (
	"flag"
	"os"
	"os/exec"
	"slices"
	"testing"
)

// collectorSettings has the values that the tests were started with. TestMain removes them from the environment.
var collectorSettings = []string{"GOGC=" + os.Getenv("GOGC"), "GOMEMLIMIT=" + os.Getenv("GOMEMLIMIT")}

// ranInOwnProcess runs a slow test in parallel with the others, even if it changes the directory or the environment.
// If it returns true, the test is finished. A test that -run selects stays in this process, which is also how the child runs it.
func ranInOwnProcess(t *testing.T) bool {
	t.Helper()
	if flag.Lookup("test.run").Value.String() != "" {
		return false
	}
	t.Parallel()
	binary, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	child := exec.CommandContext(t.Context(), binary, slices.Concat(os.Args[1:], []string{"-test.run=^" + t.Name() + "$"})...)
	child.Env = slices.Concat(os.Environ(), collectorSettings)
	output, err := child.CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, output)
	}
	t.Logf("%s", output)
	return true
}
