package bigmesh_test

import (
	"bytes"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
)

// usage is the cost of one or more commands.
type usage struct {
	cpuSeconds, peakMegabytes float64
	elapsed                   time.Duration // of its turns; meaningful only on an idle machine
}

func (u *usage) add(other usage) {
	u.cpuSeconds += other.cpuSeconds
	u.elapsed += other.elapsed
	u.peakMegabytes = max(u.peakMegabytes, other.peakMegabytes)
}

type process struct {
	cmd     *exec.Cmd
	stderr  bytes.Buffer
	exited  chan struct{}
	err     error // valid once it has exited
	elapsed time.Duration
}

func startProcess(b *testing.B, program, dir, args string) *process {
	b.Helper()
	p := &process{cmd: exec.CommandContext(b.Context(), program, strings.Fields(args)...), exited: make(chan struct{})}
	p.cmd.Dir = dir
	p.cmd.Stderr = &p.stderr
	p.cmd.Env = append(os.Environ(), "GOGC=", "GOMEMLIMIT=")
	err := p.cmd.Start()
	if err != nil {
		b.Fatal(err)
	}
	go func() {
		p.err = p.cmd.Wait()
		close(p.exited)
	}()
	return p
}

// usage requires that the process has exited. Exit code 1 reports findings, which a command with --fail-on or --check must not have.
func (p *process) usage(b *testing.B) usage {
	b.Helper()
	state := p.cmd.ProcessState
	mustPass := slices.Contains(p.cmd.Args, "--fail-on") || slices.Contains(p.cmd.Args, "--check")
	if p.err != nil && (mustPass || state.ExitCode() != 1) {
		b.Fatalf("%s: %v\n%s", p.cmd, p.err, &p.stderr)
	}
	used := usage{cpuSeconds: (state.UserTime() + state.SystemTime()).Seconds(), elapsed: p.elapsed}
	if resources, ok := state.SysUsage().(*syscall.Rusage); ok {
		used.peakMegabytes = float64(resources.Maxrss) / 1e6
		if runtime.GOOS != "darwin" { // other systems count KiB
			used.peakMegabytes *= 1024
		}
	}
	return used
}

// signal ignores the error for a process that has just exited.
func (p *process) signal(s syscall.Signal) { _ = p.cmd.Process.Signal(s) }

// turnLength is much shorter than the periods in which a shared machine is slow or fast.
const turnLength = 300 * time.Millisecond

// takeTurn lets a stopped process run for a while.
func (p *process) takeTurn() (hasExited bool) {
	start := time.Now()
	p.signal(syscall.SIGCONT)
	select {
	case <-p.exited:
		hasExited = true
	case <-time.After(turnLength):
		p.signal(syscall.SIGSTOP)
	}
	p.elapsed += time.Since(start)
	return hasExited
}

// runInTurns runs a command with several programs, each in its directory. Only one runs at a time, so each has all CPUs.
func runInTurns(b *testing.B, programs, dirs []string, args string) (used []usage) {
	b.Helper()
	var processes []*process
	for i, program := range programs {
		p := startProcess(b, program, dirs[i], args)
		p.signal(syscall.SIGSTOP)
		processes = append(processes, p)
	}
	for queue := slices.Clone(processes); len(queue) > 0; queue = queue[1:] {
		hasExited := queue[0].takeTurn()
		if !hasExited {
			queue = append(queue, queue[0])
		}
	}
	for _, p := range processes {
		used = append(used, p.usage(b))
	}
	return used
}
