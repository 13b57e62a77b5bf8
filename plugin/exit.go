package plugin

import (
	"errors"
	"fmt"
	"io/fs"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/lib/background"
	"github.com/mesh-audit/mesh-audit/internal/lib/project"
	"github.com/mesh-audit/mesh-audit/internal/load/settings"
)

// Exit statuses, the same for every command and output format.
const (
	ExitOK     = 0 // done
	ExitYes    = 1 // the command's question was answered "yes": findings, differences, a tripped gate
	ExitUsage  = 2 // the command line is wrong
	ExitUnread = 3 // the analysis is incomplete, or the report could not be written; see package gate
)

// exitError ends the command with a status. Without a cause nothing more is
// printed: the report said it all.
type exitError struct {
	status int
	cause  error
}

func (e *exitError) Error() string {
	if e.cause == nil {
		return fmt.Sprintf("exit status %d", e.status)
	}
	return e.cause.Error()
}

func (e *exitError) Unwrap() error { return e.cause }

// usageError says what is wrong with the command line.
func usageError(format string, args ...any) error {
	return &exitError{status: ExitUsage, cause: fmt.Errorf(format, args...)}
}

// unreadError says what could not be read at all.
func unreadError(err error) error { return &exitError{status: ExitUnread, cause: err} }

// inputError gives an error of internal/load/input its status; what has one keeps it.
func inputError(err error) error {
	var exit *exitError
	switch {
	case err == nil, errors.As(err, &exit):
		return err
	case settings.IsInvalid(err):
		return &exitError{status: ExitUsage, cause: err}
	}
	return unreadError(err)
}

// statusOf is the exit status for what a command returned.
func statusOf(err error) int {
	var exit *exitError
	var file *fs.PathError
	switch {
	case err == nil:
		return ExitOK
	case errors.As(err, &exit):
		return exit.status
	case errors.As(err, &file) && file.Op == "write": // of what has no report
		return ExitUnread
	}
	return ExitUsage // cobra's own errors: unknown command
}

// withoutPanic turns a panic into an error. Go would exit with ExitUsage.
func withoutPanic(command func() error) (err error) {
	const maxFrames = 5
	caught := background.Catch(func() { err = command() })
	if caught == nil {
		return err
	}
	frames := caught.Frames[:min(len(caught.Frames), maxFrames)]
	return unreadError(fmt.Errorf("mesh-audit %s stopped because of a bug. Please report it at %s/issues, "+
		"with your command and these lines:\n  %v\n  %s", version(), project.URL(), caught.Value, strings.Join(frames, "\n  ")))
}
