package plugin_test

import (
	"context"
	"errors"
	"flag"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/load/render/sandbox"
	"github.com/mesh-audit/mesh-audit/internal/resource/edits"
	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
	"github.com/mesh-audit/mesh-audit/plugin"
)

var update = flag.Bool("update", false, "write what the commands print into the scripts")

var keepGoing = flag.Bool("continue", false, "report every failing line of a script instead of the first")

var realEnvoy = flag.String("envoy", "", "absolute `path` of an Envoy binary for the scripts that need one")

// noWrapping is a value of COLUMNS that keeps each message on one line, so that tests can match it.
const noWrapping = "10000"

// noShortcutsVariable makes the commands compute everything, which must give the same output.
const noShortcutsVariable = "MESH_AUDIT_TEST_NO_SHORTCUTS"

// shortListsVariable makes the commands share even short xDS lists, so that small meshes run the code for large ones.
const shortListsVariable = "MESH_AUDIT_TEST_SHARE_SHORT_LISTS"

// commandGOGC gives a command about the heap size that the ballast of the real binary allows.
const commandGOGC = "800"

// unwrappedTests prepares the process that runs the tests, but not the commands that scripts start.
type unwrappedTests struct{ *testing.M }

func (m unwrappedTests) Run() int {
	if err := os.Setenv("COLUMNS", noWrapping); err != nil {
		panic(err)
	}
	disableResultCache()
	defer sandbox.KeepProcesses()()
	status := m.M.Run()
	if err := workers.stop(); err != nil {
		log.Print(err)
		return 1
	}
	return status
}

// disableResultCache has the effect of -count=1 on this package alone. To cache a result, go test logs every file access, and then
// resolves each logged path, also before the next run. These tests make millions of accesses, so that would take several minutes.
func disableResultCache() {
	flag.Parse()
	err := flag.Set("test.testlogfile", "")
	if err != nil {
		panic(err)
	}
}

func TestMain(m *testing.M) {
	// The runtime has already read these variables. If they stayed set, the plugin would not tune the collector as it does for users.
	if err := errors.Join(os.Unsetenv("GOGC"), os.Unsetenv("GOMEMLIMIT")); err != nil {
		panic(err)
	}
	edits.NoShortcuts = os.Getenv(noShortcutsVariable) != ""
	if os.Getenv(shortListsVariable) != "" {
		xdslist.SegmentLength = 1
	}
	testscript.Main(unwrappedTests{m}, map[string]func(){
		"mesh-audit":  func() { os.Exit(plugin.Main(context.Background(), os.Args[1:], plugin.OS())) },
		workerCommand: serveCommands,
	})
}

// TestScripts runs the transcripts in testdata/script: what a user types, and
// what stdout, stderr and the exit status are.
func TestScripts(t *testing.T) {
	recorded, err := filepath.Abs("../testdata")
	if err != nil {
		t.Fatal(err)
	}
	testscript.Run(t, testscript.Params{
		Dir:                 "testdata/script",
		UpdateScripts:       *update,
		ContinueOnError:     *keepGoing,
		RequireExplicitExec: true,
		RequireUniqueNames:  true,
		Setup: func(env *testscript.Env) error {
			env.Setenv("KUBECONFIG", "/nonexistent")
			env.Setenv("COLUMNS", noWrapping)
			env.Setenv("GOGC", commandGOGC)
			env.Setenv("HOME", env.WorkDir)
			env.Setenv("TESTDATA", recorded)
			env.Setenv(noShortcutsVariable, os.Getenv(noShortcutsVariable))
			env.Setenv("ENVOY", *realEnvoy)
			if meshtest.Thorough() && !edits.NoShortcuts {
				env.Setenv(shortListsVariable, "1")
			}
			assignWorkers(env)
			return nil
		},
		Condition: func(name string) (bool, error) {
			if name != "envoy" {
				return false, errors.New("unknown condition " + name)
			}
			return *realEnvoy != "", nil
		},
		Cmds: map[string]func(*testscript.TestScript, bool, []string){
			"status": status, "link": link, "serve": serve, "metrics": metricsCommand, "cluster": clusterCommand(t),
			"saved-calls": savedCallsCommand, "serve-calls": serveCallsCommand(t), "redate": redateCommand,
		},
	})
}

// link NAME COMMAND: NAME is a link to the executable of the command.
func link(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 2 {
		ts.Fatalf("usage: link NAME COMMAND")
	}
	for _, dir := range filepath.SplitList(ts.Getenv("PATH")) {
		file := filepath.Join(dir, args[1])
		if _, err := os.Stat(file); err == nil {
			ts.Check(os.Symlink(file, args[0]))
			return
		}
	}
	ts.Fatalf("no command %s", args[1])
}

// status N COMMAND…: the command ends with the exit status N.
func status(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 2 {
		ts.Fatalf("usage: status N COMMAND [ARG…]")
	}
	if have := exitStatus(ts, args[1], args[2:]); strconv.Itoa(have) != args[0] {
		ts.Fatalf("exit status %d, want %s", have, args[0])
	}
}

func exitStatus(ts *testscript.TestScript, command string, args []string) int {
	if !needsOwnProcess(ts, command) {
		return runInWorker(ts, args)
	}
	err := ts.Exec(command, args...)
	var exit *exec.ExitError
	if errors.As(err, &exit) {
		return exit.ExitCode()
	}
	ts.Check(err)
	return 0
}
