package generator

import (
	"cmp"
	"errors"
	"io"
	"os"
	"os/exec"
	"sync"

	"github.com/mesh-audit/mesh-audit/internal/load/render/generator/supervisor"
)

const thisProgram = "/proc/self/exe"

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
	cmd.Args = append([]string{supervisor.Name, cmd.Path}, cmd.Args...)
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
		if err != nil || string(text) == supervisor.Succeeded {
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
