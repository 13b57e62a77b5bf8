package release

import (
	"cmp"
	"errors"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"
)

const archive = "kubectl-mesh_audit_" + runtime.GOOS + "_" + runtime.GOARCH + ".tar.gz"

// repository is the OWNER/NAME that the release was built for.
var repository = cmp.Or(os.Getenv("MESH_AUDIT_REPOSITORY"), "mesh-audit/mesh-audit")

func TestScripts(t *testing.T) {
	run := func(name string, args ...string) string {
		out, err := exec.CommandContext(t.Context(), name, args...).Output()
		if err != nil {
			t.Fatalf("%s %q: %v", name, args, err)
		}
		return strings.TrimSpace(string(out))
	}
	root, bin := run("git", "rev-parse", "--show-toplevel"), t.TempDir()
	run("tar", "-xzf", filepath.Join(root, "dist", archive), "-C", bin)
	version := strings.Fields(run(bin+"/kubectl-mesh_audit", "version"))[1]
	// This curl sends the requests for github.com to the script's own server.
	curl := "#!/bin/bash\nexec " + run("sh", "-c", "command -v curl") + ` "${@/#https:\/\/github.com/$FORGE}"`
	if err := os.WriteFile(bin+"/curl", []byte(curl), 0o700); err != nil {
		t.Fatal(err)
	}
	shared := []string{
		"ROOT=" + root, "ARCHIVE=" + archive, "VERSION=" + version, "GIT_CONFIG_NOSYSTEM=1",
		"PATH=" + bin + ":" + os.Getenv("PATH"), "GOPROXY=off", "GOSUMDB=off",
		"RUNNER_OS=Linux", "RUNNER_ARCH=" + map[string]string{"amd64": "X64", "arm64": "ARM64"}[runtime.GOARCH],
		"REPOSITORY=" + repository, "github.action_repository=" + repository,
		"github.repository=o/r", "github.token=" + token, "GOGC=" + os.Getenv("GOGC"),
	}
	// With other values, each installation would download and compile all dependencies.
	for _, name := range []string{"GOFLAGS", "CGO_ENABLED", "GOCACHE", "GOMODCACHE"} {
		shared = append(shared, name+"="+run("go", "env", name))
	}
	params := func(job func(*testscript.TestScript, bool, []string), files ...string) testscript.Params {
		return testscript.Params{
			Files: files,
			Cmds: map[string]func(*testscript.TestScript, bool, []string){
				"action": action, "commit": commitOf, "job": job, "github": githubJob, "gitlab": gitlabJob,
			},
			Setup: func(env *testscript.Env) error {
				work := env.WorkDir
				server := httptest.NewServer(newForge(work))
				env.Defer(server.Close)
				env.Vars = append(env.Vars, shared...)
				env.Vars = append(env.Vars, "HOME="+work, "GIT_CONFIG_GLOBAL="+work+"/gitconfig", "FORGE="+server.URL,
					"github.api_url="+server.URL, "github.server_url="+server.URL,
					"GITHUB_STEP_SUMMARY="+work+"/summary.md", "RUNNER_TEMP="+work+"/temp", "runner.temp="+work+"/temp")
				releases := work + "/served/" + repository + "/releases/download/"
				return errors.Join(os.CopyFS(work, os.DirFS("testdata")), os.MkdirAll(releases, 0o700), os.Symlink(root+"/dist", releases+version))
			},
		}
	}
	testscript.Run(t, params(nil, "testdata/action.txtar", "testdata/install.txtar", "testdata/pipelines.txtar"))
	t.Run("github", func(t *testing.T) {
		testscript.Run(t, params(githubJob, "testdata/review.txtar", "testdata/render.txtar"))
	})
	t.Run("gitlab", func(t *testing.T) {
		testscript.Run(t, params(gitlabJob, "testdata/review.txtar", "testdata/render.txtar"))
	})
}

func exitCode(ts *testscript.TestScript, err error) int {
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		return exit.ExitCode()
	}
	ts.Check(err)
	return 0
}
