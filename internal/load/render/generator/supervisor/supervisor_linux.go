package supervisor

import (
	"io"
	"os"
	"os/signal"
	"strconv"
	"syscall"
)

const (
	statusDescriptor    = 3
	prSetChildSubreaper = 36 // from linux/prctl.h
)

func init() {
	if len(os.Args) > 2 && os.Args[0] == Name {
		supervise(os.Args[1], os.Args[2:])
		syscall.Exit(0) // os.Exit would delay a build with the race detector
	}
}

// supervise runs a program. Only this goroutine reaps children, so the ID of a child cannot be reused before it is signaled.
func supervise(program string, args []string) {
	syscall.CloseOnExec(statusDescriptor)
	status := os.NewFile(statusDescriptor, "status")
	ended, stop := make(chan os.Signal, 1), make(chan os.Signal, 1)
	signal.Notify(ended, syscall.SIGCHLD)
	signal.Notify(stop, syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP)
	_, _, refused := syscall.RawSyscall(syscall.SYS_PRCTL, prSetChildSubreaper, 1, 0)
	command, err := start(program, args)
	if err != nil {
		report(status, err.Error())
		return
	}
	defer killChildren()
	if refused != 0 { // some emulators have no subreapers
		defer syscall.Kill(-command, syscall.SIGKILL) //nolint:errcheck // usually, no process is left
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
			reapChildren(command, status)
		}
	}
}

// start runs a program in its own session, without standard input.
func start(program string, args []string) (pid int, err error) {
	empty, err := syscall.Open(os.DevNull, syscall.O_RDONLY|syscall.O_CLOEXEC, 0)
	if err != nil {
		return 0, err
	}
	streams := []uintptr{uintptr(empty), os.Stdout.Fd(), os.Stderr.Fd()}
	return syscall.ForkExec(program, args, &syscall.ProcAttr{Env: os.Environ(), Files: streams, Sys: &syscall.SysProcAttr{Setsid: true}})
}

func report(status *os.File, text string) {
	_, _ = status.WriteString(text) // the reader might have ended
	_ = status.Close()
}

// reapChildren collects the children that have ended. If the command is one of them, it reports the status.
func reapChildren(command int, status *os.File) {
	for {
		var how syscall.WaitStatus
		switch pid, _ := syscall.Wait4(-1, &how, syscall.WNOHANG, nil); {
		case pid <= 0:
			return
		case pid != command:
		case how.Signaled():
			report(status, "signal: "+how.Signal().String())
		case how.ExitStatus() == 0:
			report(status, Succeeded)
		default:
			report(status, "exit status "+strconv.Itoa(how.ExitStatus()))
		}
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
