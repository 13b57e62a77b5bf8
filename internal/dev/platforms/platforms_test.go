// Package platforms_test checks that the plugin gives the same results on Linux, macOS and Windows.
// Its scripts need no shell, and skip the steps that need Git if it is not installed.
package platforms_test

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/mesh-audit/mesh-audit/plugin"
)

func TestMain(m *testing.M) {
	testscript.Main(m, map[string]func(){
		"mesh-audit": func() { os.Exit(plugin.Main(context.Background(), os.Args[1:], plugin.OS())) },
	})
}

// TestPlatforms passes paths with the system's separator, which a script writes as ${/}.
func TestPlatforms(t *testing.T) {
	testscript.Run(t, testscript.Params{
		Dir:                 "testdata/script",
		RequireExplicitExec: true,
		RequireUniqueNames:  true,
		Setup: func(env *testscript.Env) error {
			shared := filepath.Join(env.WorkDir, "shared")
			env.Setenv("SHARED", shared)
			env.Setenv("COLUMNS", "10000")
			env.Setenv("KUBECONFIG", filepath.Join(env.WorkDir, "no-kubeconfig"))
			env.Setenv("GIT_CONFIG_GLOBAL", filepath.Join(shared, "gitconfig"))
			env.Setenv("GIT_CONFIG_NOSYSTEM", "1")
			return errors.Join(
				os.CopyFS(shared, os.DirFS("testdata/shared")),
				os.CopyFS(filepath.Join(shared, "examples"), os.DirFS("../../../examples")),
			)
		},
		Cmds: map[string]func(*testscript.TestScript, bool, []string){"audit": audit, "copy": copyDirectory, "files": listFiles},
	})
}

// audit CODE ARG... runs the plugin, which must return that exit code.
func audit(ts *testscript.TestScript, _ bool, args []string) {
	code := 0
	err := ts.Exec("mesh-audit", args[1:]...)
	if exit, isExit := errors.AsType[*exec.ExitError](err); isExit {
		code = exit.ExitCode()
	} else {
		ts.Check(err)
	}
	if strconv.Itoa(code) != args[0] {
		ts.Fatalf("exit code %d, want %s", code, args[0])
	}
}

// copy FROM TO copies a directory.
func copyDirectory(ts *testscript.TestScript, _ bool, args []string) {
	ts.Check(os.CopyFS(ts.MkAbs(args[1]), os.DirFS(ts.MkAbs(args[0]))))
}

// files prints the names of the files below the current directory.
func listFiles(ts *testscript.TestScript, _ bool, _ []string) {
	ts.Check(fs.WalkDir(os.DirFS(ts.MkAbs(".")), ".", func(name string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			fmt.Fprintln(ts.Stdout(), name)
		}
		return err
	}))
}
