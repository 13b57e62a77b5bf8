package plugin

import (
	"os"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/decide/gate"
)

// exitFor converts the outcome of a check to the command's exit code. The report has already given the reasons.
func exitFor(outcome result.GateResult) error {
	switch outcome {
	case result.GatePassed:
		return nil
	case result.GateFailed:
		return &exitError{status: ExitYes}
	default:
		return &exitError{status: ExitUnread}
	}
}

// sharesOutput reports whether standard output and standard error lead to the same terminal, pipe or file.
func (g *global) sharesOutput() bool {
	out, isOutFile := g.streams.Out.(*os.File)
	errOut, isErrFile := g.streams.ErrOut.(*os.File)
	if !isOutFile || !isErrFile {
		return false
	}
	outInfo, outErr := out.Stat()
	errInfo, errErr := errOut.Stat()
	return outErr == nil && errErr == nil && os.SameFile(outInfo, errInfo)
}

// noteGates repeats the conditions that did not pass on standard error, because the report is often redirected.
func (g *global) noteGates(prefix string, gates []result.Gate) {
	for _, outcome := range gates {
		if outcome.Result != result.GatePassed {
			g.notef("%s%s", prefix, gate.Describe(outcome))
		}
	}
}
