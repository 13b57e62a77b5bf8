package release

import (
	"cmp"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/rogpeppe/go-internal/testscript"
	yaml "go.yaml.in/yaml/v3"
)

// Both commands have the form "COMMAND CODE [NAME=VALUE...]". They run the generated job for a request to merge
// the current branch of $WORK/repo into main, and check its exit code.

func git(ts *testscript.TestScript, args ...string) string {
	ts.Check(ts.Exec("git", args...))
	return strings.TrimSpace(ts.ReadFile("stdout"))
}

// checkOut enters a new clone of $WORK/repo. It returns a function that leaves the clone.
func checkOut(ts *testscript.TestScript, depth, submodules string) func() {
	repo, clone := ts.Getenv("WORK")+"/repo", ts.Getenv("WORK")+"/clone"
	args := []string{"clone", "-q", "--single-branch", "file://" + repo, clone}
	if depth != "0" {
		args = append(args, "--depth=1", "--shallow-submodules")
	}
	if submodules == "recursive" {
		args = append(args, "--recurse-submodules")
	}
	ts.Check(os.RemoveAll(clone))
	git(ts, args...)
	ts.Check(ts.Chdir(clone))
	return func() { ts.Check(ts.Chdir(repo)) }
}

func githubJob(ts *testscript.TestScript, neg bool, args []string) {
	var workflow struct {
		Jobs map[string]struct{ Steps []actionStep }
	}
	ts.Check(yaml.Unmarshal([]byte(ts.ReadFile(".github/workflows/mesh-audit.yaml")), &workflow))
	steps := workflow.Jobs["mesh-audit"].Steps
	args = append(args, "inputs.version="+ts.Getenv("VERSION"), // the default of a released action
		"github.event.pull_request.number=7", "github.event.pull_request.head.sha="+git(ts, "rev-parse", "HEAD"))
	actionRepository, _, _ := strings.Cut(steps[len(steps)-1].Uses, "@")
	args = append(args, "github.action_repository="+actionRepository)
	for name, value := range steps[len(steps)-1].With {
		args = append(args, "inputs."+name+"="+value)
	}
	git(ts, "checkout", "-q", "-B", "merge", "main")
	git(ts, "merge", "-q", "--no-ff", "--no-edit", "-")
	defer checkOut(ts, steps[0].With["fetch-depth"], steps[0].With["submodules"])()
	git(ts, "-C", "../repo", "checkout", "-q", "-")
	action(ts, neg, args)
}

// gitlabJob runs a merge request pipeline, unless the arguments set other variables. $JOB_FILE can name an included file.
func gitlabJob(ts *testscript.TestScript, _ bool, args []string) {
	var jobs map[string]struct {
		Variables map[string]string
		Artifacts struct{ Paths []string }
		Before    []string `yaml:"before_script"`
		Script    []string
		After     []string `yaml:"after_script"`
	}
	ts.Check(yaml.Unmarshal([]byte(ts.ReadFile(cmp.Or(ts.Getenv("JOB_FILE"), ".gitlab-ci.yml"))), &jobs))
	job, server := jobs["mesh-audit"], ts.Getenv("FORGE")
	env := []string{
		"CI_API_V4_URL=" + server + "/api/v4", "CI_JOB_URL=" + server + "/job", "CI_PROJECT_ID=1", "MESH_AUDIT_GITLAB_TOKEN=" + token,
		"CI_MERGE_REQUEST_IID=7", "CI_MERGE_REQUEST_DIFF_BASE_SHA=" + git(ts, "merge-base", "main", "HEAD"),
	}
	defer checkOut(ts, job.Variables["GIT_DEPTH"], job.Variables["GIT_SUBMODULE_STRATEGY"])()
	for name, value := range job.Variables {
		env = append(env, name+"="+strings.NewReplacer("$CI_PROJECT_DIR", ts.MkAbs("."), "$CI_DEFAULT_BRANCH", "main").Replace(value))
	}
	run := func(lines []string) error {
		return ts.Exec("env", slices.Concat(env, args[1:], []string{"bash", "-eo", "pipefail", "-c", strings.Join(lines, "\n")})...)
	}
	if code := exitCode(ts, run(slices.Concat(job.Before, job.Script))); strconv.Itoa(code) != args[0] {
		ts.Fatalf("the job exited with %d, want %s", code, args[0])
	}
	ts.Check(run(job.After))
	for _, path := range job.Artifacts.Paths {
		_ = ts.Exec("install", "-D", path, "../served/job/artifacts/file/"+path) // GitLab only warns about a missing artifact
	}
}
