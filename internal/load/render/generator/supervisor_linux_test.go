package generator

import (
	"context"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"
)

func TestDetachedProcessesAreStopped(t *testing.T) {
	unrelated := exec.CommandContext(t.Context(), "sleep", "90")
	if err := unrelated.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = unrelated.Wait() })
	// One process has its own session and no parent, and the other has its own group.
	const detach = `echo 'echo $$ >>pids; exec sleep 90' >child; : >pids
		(setsid sh child >&2 &); timeout 90 sh child >&2 &
		until [ $(wc -l <pids) = 2 ]; do sleep 0.01; done; `
	for ending, wantError := range map[string]string{
		"echo kind: A": "", "exit 7": "exit status 7", "kill $$": "signal: terminated", "yes": "limit", ": >cancel; sleep 90": "canceled",
	} {
		dir := t.TempDir()
		ctx, cancel := context.WithCancel(t.Context())
		go func() {
			for ctx.Err() == nil && !exists(dir+"/cancel") {
				time.Sleep(10 * time.Millisecond)
			}
			cancel()
		}()
		_, err := Run{Command: detach + ending, Dir: dir, Runner: &Runner{Timeout: time.Minute, MaxBytes: 1 << 10}}.Output(ctx)
		cancel()
		if (err == nil) != (wantError == "") || err != nil && !strings.Contains(err.Error(), wantError) {
			t.Errorf("%s: got error %v, want %q", ending, err, wantError)
		}
		text, _ := os.ReadFile(dir + "/pids")
		if pids := strings.Fields(string(text)); len(pids) != 2 || exists("/proc/"+pids[0]) || exists("/proc/"+pids[1]) {
			t.Errorf("%s: want two processes that have ended, got %v", ending, pids)
		}
	}
	if pid, err := syscall.Wait4(unrelated.Process.Pid, nil, syscall.WNOHANG, nil); pid != 0 {
		t.Errorf("a process that the command did not start has ended: %v", err)
	}
}
