// Package sandbox runs renderers in child processes of the current binary, with limits on time, memory and output.
// Go templates and Kustomize builds cannot be interrupted, so a process is the only way to stop one.
// The child receives all of its input in the request, which also makes every response cacheable.
package sandbox

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"
	"sync"
	"sync/atomic"
	"time"
)

// Limits for one request.
const (
	defaultTimeout = 2 * time.Minute
	maxMemory      = 1 << 30
	maxOutput      = 128 << 20
)

// MaxProcesses limits the requests in progress, because each one can use 1 GiB.
const MaxProcesses = 4

// Errors for a request that exceeded a limit.
var (
	ErrTime   = errors.New("rendering exceeded the time limit of 2 minutes")
	ErrMemory = errors.New("rendering exceeded the memory limit of 1 GiB")
	ErrOutput = errors.New("rendering exceeded the output limit of 128 MiB")
)

// Task is a function that runs in a child process. Its input and output are encoded as JSON.
// The package that defines a Task must call ServeIfChild from an init function.
type Task[In, Out any] struct {
	Name string
	Func func(*In) (Out, error)
	// Storable reports whether an output may be written to disk. RunCached requires it.
	Storable func(*Out) bool
	// UsesEnvironment is true if the function depends on environment variables, such as Git's, and not only on its input.
	UsesEnvironment bool
}

// Pool reuses child processes and caches their responses. The zero value is ready for concurrent use.
type Pool struct {
	timeout time.Duration // zero means defaultTimeout

	tidy      sync.Once
	mu        sync.Mutex
	slots     chan struct{}
	idle      map[string][]*child
	responses map[[sha256.Size]byte]func() (json.RawMessage, error)
	bytes     atomic.Int64 // of the responses
	runs      map[string]int
	portable  map[string]bool // the tasks whose processes another pool can use
	fault     error
}

// Run returns the task's result. A pool runs identical requests only once.
func (t *Task[In, Out]) Run(ctx context.Context, pool *Pool, in *In) (Out, error) {
	return t.RunCached(ctx, pool, "", in)
}

// RunCached is Run with a directory that keeps results between commands. If dir is empty, nothing is kept.
func (t *Task[In, Out]) RunCached(ctx context.Context, pool *Pool, dir string, in *In) (out Out, err error) {
	request, err := json.Marshal(in)
	if err != nil {
		return out, err
	}
	key := sha256.Sum256(append(request, t.Name...))
	pool.mu.Lock()
	if pool.responses == nil {
		pool.responses = map[[sha256.Size]byte]func() (json.RawMessage, error){}
		pool.idle, pool.runs = map[string][]*child{}, map[string]int{}
		pool.portable = map[string]bool{}
		pool.slots = make(chan struct{}, min(runtime.GOMAXPROCS(0), MaxProcesses))
	}
	pool.portable[t.Name] = !t.UsesEnvironment
	respond := pool.responses[key]
	if respond == nil {
		respond = sync.OnceValues(func() (output json.RawMessage, err error) {
			defer func() { pool.bytes.Add(int64(len(output))) }()
			entry := entryFor(dir, key)
			if stored := entry.read(); stored != nil {
				return stored, nil
			}
			output, err = pool.run(ctx, t.Name, request)
			if fresh := new(Out); err == nil && entry != "" && json.Unmarshal(output, fresh) == nil && t.Storable(fresh) {
				entry.write(output)
				pool.tidy.Do(func() { removeUnused(dir) })
			}
			return output, err
		})
		pool.responses[key] = respond
	}
	pool.mu.Unlock()
	output, err := respond()
	if err == nil {
		err = json.Unmarshal(output, &out)
	}
	return out, err
}

// Trim drops the cached responses if they exceed a size in bytes. No request may be in progress.
func (p *Pool) Trim(maxBytes int64) {
	if p.bytes.Load() > maxBytes {
		clear(p.responses)
		p.bytes.Store(0)
	}
}

// Runs returns the number of requests for the named task that were not served from the cache.
func (p *Pool) Runs(task string) int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.runs[task]
}

// Fail records and returns a fault of the machine, such as a read-only temporary directory.
func (p *Pool) Fail(err error) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.fault = err
	return err
}

// Fault returns the last error of Fail. The failures of requests then show nothing about their input.
func (p *Pool) Fault() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.fault
}

// Close stops the child processes. No request may be in progress.
func (p *Pool) Close() {
	for task, children := range p.idle {
		for _, c := range children {
			if !p.portable[task] || !spares.put(task, c) {
				c.stop()
			}
		}
	}
	clear(p.idle)
}

func (p *Pool) run(ctx context.Context, task string, request []byte) (json.RawMessage, error) {
	p.slots <- struct{}{}
	defer func() { <-p.slots }()
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	c, err := p.acquire(task)
	if err != nil {
		return nil, p.Fail(fmt.Errorf("cannot start the rendering process: %w", err))
	}
	timeout := p.timeout
	if timeout == 0 {
		timeout = defaultTimeout
	}
	ctx, cancel := context.WithTimeoutCause(ctx, timeout, ErrTime)
	defer cancel()
	ctx, abort := context.WithCancelCause(ctx)
	defer abort(nil)
	go watchResidentMemory(ctx, c.cmd.Process.Pid, abort)
	disarm := context.AfterFunc(ctx, c.kill)
	var reply response[json.RawMessage]
	output := &io.LimitedReader{R: c.stdout, N: maxOutput}
	if _, err = c.stdin.Write(append(request, '\n')); err == nil {
		err = json.NewDecoder(output).Decode(&reply)
	}
	if !disarm() || err != nil {
		c.stop()
		switch {
		case ctx.Err() != nil:
			return nil, context.Cause(ctx)
		case output.N == 0:
			return nil, ErrOutput
		case c.cmd.ProcessState.ExitCode() == exitOutOfMemory:
			return nil, ErrMemory
		}
		return nil, fmt.Errorf("the rendering process crashed (%s); check for endless recursion or very large values", c.cmd.ProcessState)
	}
	p.mu.Lock()
	p.idle[task] = append(p.idle[task], c)
	p.mu.Unlock()
	if reply.Error != "" {
		return nil, errors.New(reply.Error)
	}
	return reply.Output, nil
}

type child struct {
	cmd    *exec.Cmd
	stdin  io.Writer
	stdout io.Reader
}

func (p *Pool) acquire(task string) (*child, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.runs[task]++
	if idle := p.idle[task]; len(idle) > 0 {
		p.idle[task] = idle[1:]
		return idle[0], nil
	}
	if c := spares.take(task); c != nil {
		return c, nil
	}
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	c := &child{cmd: exec.Command(self)} // stderr is discarded: Helm logs values there
	// Unlike a call in the child, GOGC also applies while packages are initialized.
	c.cmd.Env = append(os.Environ(), taskVariable+"="+task, "GOGC=400")
	if c.stdin, err = c.cmd.StdinPipe(); err != nil {
		return nil, err
	}
	if c.stdout, err = c.cmd.StdoutPipe(); err != nil {
		return nil, err
	}
	return c, c.cmd.Start()
}

func (c *child) kill() { _ = c.cmd.Process.Kill() } // fails only if the process has ended

func (c *child) stop() {
	c.kill()
	_ = c.cmd.Wait() // the status is in ProcessState
}
