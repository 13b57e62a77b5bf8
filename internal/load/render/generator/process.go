package generator

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"time"

	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/lib/userfile"
	"github.com/mesh-audit/mesh-audit/internal/load/git/gitenv"
)

const (
	stderrBytes = 16 << 10
	stderrLines = 40
	// A background process can keep the streams open for this long after the command has ended.
	stderrDelay = 200 * time.Millisecond
	stdoutDelay = 3 * time.Second
)

var kindField = regexp.MustCompile(`kind["']?\s*:\s*["']?\w+`)

// hasResource is false for text without manifests, and for empty lists.
func hasResource(text []byte) bool {
	for at := kindField.FindIndex(text); at != nil; at = kindField.FindIndex(text) {
		if !bytes.HasSuffix(text[:at[1]], []byte("List")) {
			return true
		}
		text = text[at[1]:]
	}
	return false
}

// execute runs the command in a directory, and then stops every process that it has started.
func (r *Runner) execute(ctx context.Context, run Run, dir string) ([]byte, error) {
	ctx, stop := context.WithTimeoutCause(ctx, r.Timeout, fmt.Errorf("did not finish within %s (see --timeout)", r.Timeout))
	defer stop()
	cmd := shellCommand(run.Command)
	cmd.Dir = dir
	cmd.Env = append(gitenv.WithoutRepository(cmd.Environ()), Variable+"="+run.Environment)
	cmd.WaitDelay = stderrDelay
	stderr := &tail{}
	cmd.Stderr = stderr
	output, err := r.capture(ctx, cmd)
	switch {
	case errors.Is(ctx.Err(), context.Canceled):
		return nil, ctx.Err()
	case ctx.Err() != nil:
		err = context.Cause(ctx)
	case errors.Is(err, userfile.ErrTooLarge):
		err = fmt.Errorf("printed more than the limit of %s", r.MaxBytes)
	case err != nil:
		err = fmt.Errorf("failed (%w)", err)
	case !hasResource(output):
		err = errors.New("printed no manifests on standard output")
	default:
		return output, nil
	}
	if r.Log != nil {
		for _, line := range stderr.lastLines() {
			_, _ = fmt.Fprintln(r.Log, logPrefix+textui.Clean(line)) // a failure to write the log cannot be reported
		}
	}
	return nil, &Error{run, err}
}

// processTree is a running command and the processes that it starts.
type processTree struct {
	wait func() error // for the command itself
	stop func()       // ends all of them; safe to call repeatedly and concurrently
}

// startGroup starts a command whose processes killAll can find.
func startGroup(cmd *exec.Cmd) (processTree, error) {
	stop := func() { _ = killAll(cmd.Process) } // usually, no process is left
	return processTree{wait: cmd.Wait, stop: stop}, cmd.Start()
}

// capture returns the standard output of a command that succeeds.
func (r *Runner) capture(ctx context.Context, cmd *exec.Cmd) ([]byte, error) {
	reader, writer, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer reader.Close() //nolint:errcheck // only read
	cmd.Stdout = writer
	tree, err := startTree(cmd)
	_ = writer.Close() // the command has its own copy
	if err != nil {
		return nil, err
	}
	defer tree.stop()
	defer context.AfterFunc(ctx, tree.stop)()
	var output []byte
	var readErr error
	read := make(chan struct{})
	go func() {
		defer close(read)
		output, readErr = userfile.ReadRawStream(reader, r.MaxBytes)
		if readErr != nil {
			tree.stop()
		}
	}()
	err = tree.wait()
	if errors.Is(err, exec.ErrWaitDelay) { // a background process has only standard error, or is noticed below
		err = nil
	}
	select {
	case <-read:
	case <-time.After(stdoutDelay):
		return nil, cmp.Or(err, errors.New("a background process kept standard output open, so the manifests might be incomplete"))
	}
	if err := cmp.Or(readErr, err); err != nil {
		return nil, err
	}
	text, err := userfile.Decode(output)
	return splitArrays(text), err
}

// tail keeps the end of a stream.
type tail struct{ data []byte }

func (t *tail) Write(data []byte) (int, error) {
	t.data = append(t.data, data...)
	t.data = t.data[max(0, len(t.data)-stderrBytes):]
	return len(data), nil
}

// lastLines omits a line whose start was dropped, because a CI service cannot mask half of a secret.
func (t *tail) lastLines() (lines []string) {
	text := string(t.data)
	if len(text) == stderrBytes {
		_, rest, _ := strings.Cut(text, "\n")
		text = "...\n" + rest
	}
	for line := range strings.Lines(text) {
		lines = append(lines, strings.ReplaceAll(strings.TrimRight(line, "\r\n"), "\t", "    "))
	}
	return lines[max(0, len(lines)-stderrLines):]
}
