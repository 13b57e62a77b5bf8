package plugin_test

import (
	"bytes"
	"context"
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"os/exec"
	"reflect"
	"slices"
	"strings"

	"github.com/rogpeppe/go-internal/testscript"
	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/plugin"
)

// workerCommand is the name under which the test binary runs serveCommands.
const workerCommand = "mesh-audit-worker"

type commandRequest struct {
	Dir  string
	Args []string
}

type commandResult struct {
	Status         int
	Stdout, Stderr []byte
}

// serveCommands runs the plugin once for each request on standard input.
func serveCommands() {
	requests, results := gob.NewDecoder(os.Stdin), gob.NewEncoder(os.Stdout)
	os.Stdin, os.Stdout = nil, os.Stderr // a command must not read the requests or write into the results
	for {
		var request commandRequest
		if requests.Decode(&request) != nil {
			return
		}
		if err := errors.Join(os.Chdir(request.Dir), os.Setenv("PWD", request.Dir)); err != nil {
			log.Fatal(err)
		}
		var stdout, stderr bytes.Buffer
		streams := genericiooptions.IOStreams{In: strings.NewReader(""), Out: &stdout, ErrOut: &stderr}
		status := plugin.Main(context.Background(), request.Args, streams)
		if err := results.Encode(commandResult{status, stdout.Bytes(), stderr.Bytes()}); err != nil {
			log.Fatal(err)
		}
	}
}

// worker is a process that runs the commands of one script, because starting the plugin costs more than most commands do.
// The test process cannot run them: scripts run in parallel, each with its own directory and environment.
type worker struct {
	cmd      *exec.Cmd
	stdin    io.Closer
	requests *gob.Encoder
	results  *gob.Decoder
	stray    bytes.Buffer // output that bypassed the plugin's streams, such as a panic
}

// run returns the exit status of a command, and makes its output the script's stdout and stderr.
func (w *worker) run(ts *testscript.TestScript, args []string) int {
	env := scriptEnvironment(ts)
	if w.cmd == nil || !slices.Equal(w.cmd.Env, env) { // libraries read some variables only once
		ts.Check(w.stop())
		w.start(ts, env)
	}
	ts.Check(w.requests.Encode(commandRequest{ts.MkAbs("."), args}))
	var result commandResult
	if err := w.results.Decode(&result); err != nil {
		ts.Check(errors.Join(err, w.stop()))
	}
	fmt.Fprintf(ts.Stdout(), "%s", result.Stdout)
	fmt.Fprintf(ts.Stderr(), "%s", result.Stderr)
	return result.Status
}

func (w *worker) start(ts *testscript.TestScript, env []string) {
	cmd := exec.Command(workerCommand)
	cmd.Env, cmd.Stderr = env, &w.stray
	stdin, err := cmd.StdinPipe()
	ts.Check(err)
	stdout, err := cmd.StdoutPipe()
	ts.Check(err)
	ts.Check(cmd.Start())
	w.cmd, w.stdin = cmd, stdin
	w.requests, w.results = gob.NewEncoder(stdin), gob.NewDecoder(stdout)
}

// stop ends the process, if there is one. Stray output is an error, because the script's assertions did not see it.
func (w *worker) stop() error {
	if w.cmd == nil {
		return nil
	}
	err := errors.Join(w.stdin.Close(), w.cmd.Wait())
	if w.stray.Len() > 0 {
		err = errors.Join(err, fmt.Errorf("a command wrote outside its streams:\n%s", &w.stray))
	}
	*w = worker{}
	return err
}

// scriptField reads state for which testscript has no accessor.
func scriptField(ts *testscript.TestScript, name string) reflect.Value {
	return reflect.ValueOf(ts).Elem().FieldByName(name)
}

func scriptEnvironment(ts *testscript.TestScript) (env []string) {
	for _, variable := range scriptField(ts, "env").Seq2() {
		env = append(env, variable.String())
	}
	return env
}

// needsOwnProcess reports whether a command cannot run in the worker.
func needsOwnProcess(ts *testscript.TestScript, command string) bool {
	return meshtest.Thorough() || command != "mesh-audit" || scriptField(ts, "stdin").Len() > 0
}
