//go:build unix

package generator

import (
	"os"
	"os/exec"
	"syscall"
)

// shellCommand fails if any step fails, because partial output looks like deleted resources. Not every sh has pipefail.
// The command gets its own session, so that it cannot wait for a terminal and its processes can be stopped together.
func shellCommand(text string) *exec.Cmd {
	cmd := exec.Command("bash", "-e", "-o", "pipefail", "-c", text)
	if cmd.Err != nil {
		cmd = exec.Command("/bin/sh", "-e", "-c", text)
	}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	return cmd
}

func killAll(leader *os.Process) error { return syscall.Kill(-leader.Pid, syscall.SIGKILL) }
