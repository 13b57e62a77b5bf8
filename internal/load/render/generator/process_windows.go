package generator

import (
	"os"
	"os/exec"
	"strconv"
	"syscall"
)

// shellCommand passes the text unchanged, because cmd.exe does not follow the usual quoting rules.
func shellCommand(text string) *exec.Cmd {
	cmd := exec.Command("cmd.exe")
	cmd.SysProcAttr = &syscall.SysProcAttr{CmdLine: `cmd.exe /d /s /c "` + text + `"`}
	return cmd
}

// killAll stops the process tree of a running command. The handle keeps the process ID from being reused.
func killAll(leader *os.Process) error {
	return leader.WithHandle(func(uintptr) {
		_ = exec.Command("taskkill", "/t", "/f", "/pid", strconv.Itoa(leader.Pid)).Run() // it might have ended
	})
}
