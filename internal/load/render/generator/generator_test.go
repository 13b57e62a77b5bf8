//go:build unix

package generator

import (
	"bytes"
	"errors"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"
)

func TestUnusableOutput(t *testing.T) {
	for command, want := range map[string]string{
		"echo kind: A; seq 50 >&2; exit 7": "failed (exit status 7)",
		"false | cat; echo kind: A":        "failed",
		"echo ---":                         "printed no manifests",
		"yes kind: A":                      "more than the limit of 1 KiB",
		"echo kind: A; sleep 60":           "did not finish within 2s",
	} {
		_, err := Run{Command: command, Runner: &Runner{Timeout: 2 * time.Second, MaxBytes: 1 << 10}}.Output(t.Context())
		if !errors.As(err, new(*Error)) || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", command, err, want)
		}
	}
}

func TestErrorOutputIsOnlyLogged(t *testing.T) {
	for command, want := range map[string]string{
		"echo secret >&2; false":                     "--render | secret\n",
		`printf '%20000s\nlast\n' secret >&2; false`: "--render | ...\n--render | last\n",
	} {
		var log strings.Builder
		_, err := Run{Command: command, Runner: NewRunner(0, &log)}.Output(t.Context())
		if err == nil || strings.Contains(err.Error(), "secret") || log.String() != want {
			t.Errorf("%s: got error %v and log %q", command, err, log.String())
		}
	}
}

func TestNoProcessRemains(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := syscall.Mkfifo("alive", 0o600); err != nil {
		t.Fatal(err)
	}
	ended := make(chan error)
	go func() {
		_, err := os.ReadFile("alive") // until the last writer ends
		ended <- err
	}()
	if _, err := (Run{Command: "exec 3>alive; sleep 90 >&2 & echo kind: A", Runner: NewRunner(0, nil)}).Output(t.Context()); err != nil {
		t.Fatal(err)
	}
	select {
	case err := <-ended:
		if err != nil {
			t.Error(err)
		}
	case <-time.After(time.Minute):
		t.Error("the background process still runs")
	}
}

func TestRevisionRunsInItsOwnCheckout(t *testing.T) {
	work, temporary := t.TempDir(), t.TempDir()
	t.Chdir(work)
	const prepare = `git() { command git -c user.name=a -c user.email=a@example.com -c protocol.file.allow=always "$@"; }
		git init -q lib; echo 'kind: Old' > lib/text; git -C lib add .; git -C lib commit -qm old
		git init -q repo; cd repo; git submodule -q add ../lib; mkdir deploy
		echo 'cat "$(git rev-parse --show-toplevel)/lib/text"; echo $MESH_AUDIT_ENVIRONMENT' > deploy/run; chmod +x deploy/run
		git add .; git commit -qm old; echo 'kind: New' > lib/text; git -C lib commit -qam new; git commit -qam new`
	if out, err := exec.Command("sh", "-ec", prepare).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	t.Chdir("repo/deploy")
	t.Setenv("TMPDIR", temporary)
	t.Setenv("GIT_INDEX_FILE", work+"/repo/.git/index") // as in a pre-commit hook
	index, _ := os.ReadFile("../.git/index")
	for rev, want := range map[string]string{"HEAD^...HEAD": "kind: Old\nprod\n", "HEAD": "kind: New\nprod\n"} {
		run := Run{Command: "./run; mkdir -p cache/a; chmod a-w cache", Environment: "prod", Revision: rev, Runner: NewRunner(0, nil)}
		if out, err := run.Output(t.Context()); string(out) != want {
			t.Errorf("%s: got %q, %v", rev, out, err)
		}
	}
	after, _ := os.ReadFile("../.git/index")
	if left, _ := os.ReadDir(temporary); len(left) > 0 || exists("cache") || !bytes.Equal(index, after) {
		t.Errorf("the repository was modified, or these files remain: %v", left)
	}
}
