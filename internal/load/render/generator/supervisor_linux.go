package generator

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"strconv"
	"sync"
	"syscall"
)

// A process can leave its group and its session, but not its ancestors. The command therefore runs below a supervisor,
// a copy of this program that adopts the command's orphans and signals nothing but its own children.

const (
	supervisorName = "mesh-audit-supervisor" // its first argument
	thisProgram    = "/proc/self/exe"
	// The supervisor writes how the command ended to this file descriptor.
	statusDescriptor = 3
	succeeded        = "exit status 0"

	prSetChildSubreaper = 36 // from linux/prctl.h
)

func init() {
	if len(os.Args) > 2 && os.Args[0] == supervisorName {
		supervise(os.Args[1], os.Args[2:])
		syscall.Exit(0) // os.Exit would delay a build with the race detector
	}
}

// startTree starts a command below a supervisor, which stops when its standard input closes, even if this process is killed.
func startTree(cmd *exec.Cmd) (processTree, error) {
	if !exists(thisProgram) {
		return startGroup(cmd)
	}
	status, statusWriter, err := os.Pipe()
	if err != nil {
		return processTree{}, err
	}
	defer statusWriter.Close() //nolint:errcheck // only the supervisor writes
	cmd.Args = append([]string{supervisorName, cmd.Path}, cmd.Args...)
	cmd.Path = thisProgram
	cmd.ExtraFiles = []*os.File{statusWriter}
	control, err := cmd.StdinPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		return processTree{}, errors.Join(err, status.Close())
	}
	wait := func() error {
		defer status.Close() //nolint:errcheck // only read
		text, err := io.ReadAll(status)
		if err != nil || string(text) == succeeded {
			return err
		}
		return errors.New(cmp.Or(string(text), "it was stopped"))
	}
	stop := func() {
		_ = control.Close()
		_ = cmd.Wait() // wait reports the command's result
	}
	return processTree{wait: wait, stop: sync.OnceFunc(stop)}, nil
}

// supervise runs a program. Only this goroutine reaps children, so the ID of a child cannot be reused before it is signaled.
func supervise(program string, args []string) {
	syscall.CloseOnExec(statusDescriptor)
	status := os.NewFile(statusDescriptor, "status")
	ended, stop := make(chan os.Signal, 1), make(chan os.Signal, 1)
	signal.Notify(ended, syscall.SIGCHLD)
	signal.Notify(stop, syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP)
	_, _, refused := syscall.RawSyscall(syscall.SYS_PRCTL, prSetChildSubreaper, 1, 0)
	cmd := &exec.Cmd{Path: program, Args: args, Stdout: os.Stdout, Stderr: os.Stderr, SysProcAttr: &syscall.SysProcAttr{Setsid: true}}
	if err := cmd.Start(); err != nil {
		fmt.Fprint(status, err)
		return
	}
	defer killChildren()
	if refused != 0 { // some emulators have no subreapers
		defer killAll(cmd.Process) //nolint:errcheck // usually, no process is left
	}
	_ = os.Stdout.Close() // the reader waits for the last writer
	go func() {
		_, _ = io.Copy(io.Discard, os.Stdin)
		stop <- syscall.SIGHUP
	}()
	for {
		select {
		case <-stop:
			return
		case <-ended:
			reapChildren(cmd.Process.Pid, status)
		}
	}
}

// reapChildren collects the children that have ended. If the command is one of them, it reports the status.
func reapChildren(command int, status *os.File) {
	for {
		var how syscall.WaitStatus
		switch pid, _ := syscall.Wait4(-1, &how, syscall.WNOHANG, nil); {
		case pid <= 0:
			return
		case pid != command:
			continue
		case how.Signaled():
			fmt.Fprintf(status, "signal: %s", how.Signal())
		default:
			fmt.Fprintf(status, "exit status %d", how.ExitStatus())
		}
		_ = status.Close()
	}
}

// killChildren repeats until no child is left, because the supervisor adopts the children of each one that ends.
func killChildren() {
	for again := true; again; {
		again = false
		processes, _ := os.ReadDir("/proc") // this program was started from there
		for _, process := range processes {
			if pid, err := strconv.Atoi(process.Name()); err == nil && killChild(pid) {
				again = true
			}
		}
	}
}

// killChild reports whether a process was a child, and has ended.
func killChild(pid int) bool {
	if reaped, _ := syscall.Wait4(pid, nil, syscall.WNOHANG, nil); reaped != 0 { // 0 only for a running child
		return reaped == pid
	}
	if syscall.Kill(pid, syscall.SIGKILL) != nil { // it belongs to another user, as after sudo
		return false
	}
	_, _ = syscall.Wait4(pid, nil, 0, nil) // after an interruption, the next pass reaps it
	return true
}
