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
	"strings"
	"sync"

	"github.com/rogpeppe/go-internal/testscript"
	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/load/render/sandbox"
	"github.com/mesh-audit/mesh-audit/plugin"
)

// workerCommand is the name under which the test binary runs serveCommands.
const workerCommand = "mesh-audit-worker"

// coverageVariable names the directory to which a process of make cover writes its counters when it exits.
const coverageVariable = "GOCOVERDIR"

type commandRequest struct {
	Dir       string
	Args, Env []string
}

type commandResult struct {
	Status         int
	Stdout, Stderr []byte
}

// serveCommands runs the plugin once for each request on standard input.
func serveCommands() {
	requests, results := gob.NewDecoder(os.Stdin), gob.NewEncoder(os.Stdout)
	os.Stdin, os.Stdout = nil, os.Stderr // a command must not read the requests or write into the results
	defer sandbox.KeepProcesses()()
	coverageDir := os.Getenv(coverageVariable)
	defer func() { _ = os.Setenv(coverageVariable, coverageDir) }() // each request replaces the environment
	for {
		var request commandRequest
		if requests.Decode(&request) != nil {
			return
		}
		if err := request.enter(); err != nil {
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

// enter gives this process the directory and the environment of the request.
func (r *commandRequest) enter() error {
	os.Clearenv()
	errs := []error{os.Chdir(r.Dir)}
	for _, variable := range append(r.Env, "PWD="+r.Dir) {
		if name, value, _ := strings.Cut(variable, "="); name != "GOGC" { // as in TestMain
			errs = append(errs, os.Setenv(name, value))
		}
	}
	return errors.Join(errs...)
}

// workerPool has the idle workers.
type workerPool struct {
	env  []string // variables that a worker reads when it starts
	mu   sync.Mutex
	idle []*worker
}

// The shared workers have one thread each, because one script runs for each CPU.
var workers = workerPool{env: []string{"GOMAXPROCS=1"}}

// workersKey identifies a script's *workerPool among its values.
type workersKey struct{}

// assignWorkers gives a script the shared workers. In a thorough run, it gets its own worker, which uses all CPUs.
func assignWorkers(env *testscript.Env) {
	if !meshtest.Thorough() {
		env.Values[workersKey{}] = &workers
		return
	}
	own := &workerPool{env: []string{shortListsVariable + "=" + env.Getenv(shortListsVariable)}}
	env.Values[workersKey{}] = own
	env.Defer(func() {
		err := own.stop()
		if err != nil {
			env.T().Fatal(err)
		}
	})
}

func (p *workerPool) run(request commandRequest) (result commandResult, err error) {
	w, err := p.take()
	if err != nil {
		return result, err
	}
	if err := errors.Join(w.requests.Encode(request), w.results.Decode(&result)); err != nil {
		return result, errors.Join(err, w.stop())
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.idle = append(p.idle, w)
	return result, nil
}

func (p *workerPool) take() (*worker, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.idle) == 0 {
		return startWorker(p.env)
	}
	w := p.idle[len(p.idle)-1]
	p.idle = p.idle[:len(p.idle)-1]
	return w, nil
}

// stop must be called after the pool's last command.
func (p *workerPool) stop() (err error) {
	for _, w := range p.idle {
		err = errors.Join(err, w.stop())
	}
	return err
}

// worker is a process that runs one command after another, because starting the plugin costs more than most commands do.
// The test process cannot run them: tests run in parallel, each with its own directory and environment.
// Some libraries read a variable only once, such as HTTPS_PROXY. A script that sets one must run its commands with exec.
type worker struct {
	cmd      *exec.Cmd
	stdin    io.Closer
	requests *gob.Encoder
	results  *gob.Decoder
	stray    bytes.Buffer // output that bypassed the plugin's streams, such as a panic
}

func startWorker(env []string) (*worker, error) {
	w := &worker{cmd: exec.Command(workerCommand)}
	w.cmd.Env = []string{
		"PATH=" + os.Getenv("PATH"), "HOME=/nonexistent", "GOGC=" + commandGOGC, noShortcutsVariable + "=" + os.Getenv(noShortcutsVariable),
		coverageVariable + "=" + os.Getenv(coverageVariable),
	}
	w.cmd.Env = append(w.cmd.Env, env...)
	w.cmd.Stderr = &w.stray
	stdin, inErr := w.cmd.StdinPipe()
	stdout, outErr := w.cmd.StdoutPipe()
	if err := errors.Join(inErr, outErr); err != nil {
		return nil, err
	}
	w.stdin = stdin
	w.requests = gob.NewEncoder(stdin)
	w.results = gob.NewDecoder(stdout)
	return w, w.cmd.Start()
}

// stop ends the process. Stray output is an error, because the script's assertions did not see it.
func (w *worker) stop() error {
	err := errors.Join(w.stdin.Close(), w.cmd.Wait())
	if w.stray.Len() > 0 {
		err = errors.Join(err, fmt.Errorf("a command wrote outside its streams:\n%s", &w.stray))
	}
	return err
}

// runInWorker returns the exit status of a command, and makes its output the script's stdout and stderr.
func runInWorker(ts *testscript.TestScript, args []string) int {
	result := runAside(ts, args)
	fmt.Fprintf(ts.Stdout(), "%s", result.Stdout)
	fmt.Fprintf(ts.Stderr(), "%s", result.Stderr)
	if result.Status != 0 {
		requireWayToGreen(ts, args, result)
	}
	return result.Status
}

// runAside runs a command without showing its output to the script.
func runAside(ts *testscript.TestScript, args []string) commandResult {
	pool := ts.Value(workersKey{}).(*workerPool)
	result, err := pool.run(commandRequest{ts.MkAbs("."), args, scriptEnvironment(ts)})
	ts.Check(err)
	return result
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
	return command != "mesh-audit" || scriptField(ts, "stdin").Len() > 0
}
