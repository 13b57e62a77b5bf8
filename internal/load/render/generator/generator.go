// Package generator runs the command of --render, which prints manifests.
// The command is the user's code, so it must never come from a file in the repository.
package generator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/mesh-audit/mesh-audit/internal/lib/userfile"
	"github.com/mesh-audit/mesh-audit/internal/load/git/gitcache"
)

const (
	// Variable has the name of the environment while the command runs.
	Variable = "MESH_AUDIT_ENVIRONMENT"
	// OutputName is the file name of the command's output in reports.
	OutputName = "<rendered>"
	// logPrefix starts each line in Runner.Log. The GitHub Action omits these lines from its comment.
	logPrefix = "--render | "
)

// Run is one execution of a command. If Command is empty, there is nothing to run.
type Run struct {
	Command     string
	Environment string
	// Revision is the Git revision to run in. If it is empty, the command runs in Dir or the current directory.
	Revision, Dir string
	Runner        *Runner
}

// Runner has the limits and results that the runs of one command share. It is not safe for concurrent use.
type Runner struct {
	Timeout  time.Duration
	MaxBytes userfile.Limit
	// Log receives the end of a failed command's standard error. It can be nil.
	// That text is never part of an Error: CI services mask secrets in a job's log, but not in its reports.
	Log io.Writer

	recent []outcome
}

type outcome struct {
	run    Run
	output []byte
	err    error
}

// checkout is a temporary copy of a revision. dir corresponds to the current directory.
type checkout struct{ root, dir string }

// NewRunner returns a runner with the documented limits. A timeout of zero selects the default.
func NewRunner(timeout time.Duration, log io.Writer) *Runner {
	return &Runner{Timeout: cmp.Or(timeout, 5*time.Minute), MaxBytes: 256 << 20, Log: log}
}

// Error reports a run without usable output.
type Error struct {
	run     Run
	problem error
}

func (e *Error) Error() string {
	text := "the --render command"
	if where := cmp.Or(e.run.Revision, e.run.Dir); where != "" {
		text += " in " + where
	}
	return text + " " + e.problem.Error() + ". Correct the command or its input. Any error output is in the log of this run."
}

// Output returns the command's standard output as UTF-8. Callers must not modify it.
// The last two results are kept, because a comparison can read each side several times.
func (run Run) Output(ctx context.Context) ([]byte, error) {
	r := run.Runner
	if r == nil {
		return nil, errors.New("--render is not available here")
	}
	for _, known := range r.recent {
		if known.run == run {
			return known.output, known.err
		}
	}
	output, err := r.start(ctx, run)
	gitcache.ForgetFiles(ctx) // the command can write files
	r.recent = append([]outcome{{run, output, err}}, r.recent[:min(1, len(r.recent))]...)
	return output, err
}

func (r *Runner) start(ctx context.Context, run Run) ([]byte, error) {
	if run.Revision == "" {
		return r.execute(ctx, run, run.Dir)
	}
	c, err := checkOut(ctx, run.Revision)
	if err != nil {
		return nil, &Error{run: run, problem: fmt.Errorf("cannot start, because the checkout failed: %w", err)}
	}
	defer c.remove() // before anything is printed, because a closed pipe ends the process without cleanup
	return r.execute(ctx, run, c.dir)
}
