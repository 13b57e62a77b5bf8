package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"
)

// journey is a user in a repository. The branch main is deployed, and the branch change is checked out.
type journey struct {
	*testing.T
	*world
	layout layout
	dir    string
	env    []string
	unread []string // the remaining sections of the manual
}

// pageSection returns the text under a second-level heading of a page in docs.
func pageSection(t *testing.T, page, heading string) string {
	_, text, found := strings.Cut(readText(t, root, "docs", page), "\n## "+heading+"\n")
	if !found {
		t.Fatalf("%s has no section %q", page, heading)
	}
	text, _, _ = strings.Cut(text, "\n## ")
	return text
}

// journeySteps returns the sections that a GitOps user follows, each starting with its heading.
// The maintenance steps come before the last section of Getting started, which rolls back the Sidecars.
func journeySteps(t *testing.T) []string {
	const subheading = "\n### "
	setup := strings.Split(pageSection(t, "getting-started.md", "In a GitOps repository"), subheading)[1:]
	maintenance := strings.Split(pageSection(t, "after-rollout.md", "Keep the Sidecars current"), subheading)[1:]
	migration, _, _ := strings.Cut(pageSection(t, "ambient.md", "Migrate"), subheading)
	steps := slices.Insert(setup, len(setup)-1, maintenance...)
	return append(steps, "Migrate\n"+migration)
}

func commandsIn(section string) (commands []string) {
	for _, block := range regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllStringSubmatch(section, -1) {
		commands = append(commands, strings.Split(strings.TrimSpace(block[1]), "\n")...)
	}
	return commands
}

func (w *world) startJourney(t *testing.T, l layout) *journey {
	j := &journey{T: t, world: w, layout: l, dir: t.TempDir(), unread: journeySteps(t)}
	j.env = append(command(t, w.kubeconfig).Env, "MESH_AUDIT_SOURCE="+root, "GIT_CONFIG_NOSYSTEM=1")
	for name, text := range l.files(t) {
		j.save(name, text)
	}
	j.run("git init -q -b main && git remote add origin https://git.example.com/deploy.git && " +
		"git config user.name test && git config user.email test@example.com && git config maintenance.auto false && " +
		"git add -A && git commit -qm start && git checkout -qb change")
	return j
}

// next returns the commands of the manual's next section, so that no section can be skipped or taken out of order.
func (j *journey) next(heading string) []string {
	j.Helper()
	if len(j.unread) == 0 || !strings.HasPrefix(j.unread[0], heading+"\n") {
		j.Fatalf("the next section is not %q: %.40q", heading, j.unread)
	}
	section := j.unread[0]
	j.unread = j.unread[1:]
	return commandsIn(section)
}

func (j *journey) shell(script string, env ...string) outcome {
	cmd := exec.CommandContext(j.Context(), "bash", "-ec", script)
	cmd.Dir = j.dir
	cmd.Env = slices.Concat(j.env, env)
	return finish(j.T, cmd)
}

// expect returns the output of a command, which must have an exit code and contain some texts.
func (j *journey) expect(what string, o outcome, status int, texts ...string) string {
	j.Helper()
	output := o.stderr + o.stdout
	if o.status != status || slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(output, text) }) {
		j.Fatalf("%s: exit code %d, want %d and %q:\n%s", what, o.status, status, texts, output)
	}
	j.Logf("%s\n%.300s", what, output)
	return output
}

// run returns the output of commands that must succeed.
func (j *journey) run(commands ...string) (output string) {
	j.Helper()
	for _, line := range commands {
		output += j.expect("$ "+line, j.shell(line), 0)
	}
	return output
}

// only returns the one match of a pattern in some output.
func (j *journey) only(pattern, output string) string {
	j.Helper()
	matches := regexp.MustCompile(pattern).FindAllString(output, -1)
	if len(matches) != 1 {
		j.Fatalf("want one match of %s, got %q in:\n%s", pattern, matches, output)
	}
	return matches[0]
}

func (j *journey) save(name, text string) {
	must(j.T, os.MkdirAll(filepath.Dir(filepath.Join(j.dir, name)), 0o755))
	must(j.T, os.WriteFile(filepath.Join(j.dir, name), []byte(text), 0o600))
}

// edit replaces every match of a pattern in a file.
func (j *journey) edit(name, pattern, replacement string) {
	j.Helper()
	before := readText(j.T, j.dir, name)
	after := regexp.MustCompile(pattern).ReplaceAllString(before, replacement)
	if after == before {
		j.Fatalf("%s does not match %s:\n%s", name, pattern, before)
	}
	j.save(name, after)
}

type workflowStep struct {
	ID, Run   string
	Env, With map[string]string
}

// check runs the Action's analysis and verdict in a new clone, with the inputs of the generated workflow and without a cluster.
// The tests in release run its other steps.
func (j *journey) check(base string) outcome {
	var workflow struct {
		Jobs map[string]struct{ Steps []workflowStep }
	}
	must(j.T, yaml.Unmarshal([]byte(readText(j.T, j.dir, ".github/workflows/mesh-audit.yaml")), &workflow))
	var action struct {
		Runs struct{ Steps []workflowStep }
	}
	must(j.T, yaml.Unmarshal([]byte(readText(j.T, root, "action.yaml")), &action))
	analysis := action.Runs.Steps[slices.IndexFunc(action.Runs.Steps, func(s workflowStep) bool { return s.ID == "diff" })]
	steps := workflow.Jobs["mesh-audit"].Steps
	var env []string
	for name, expression := range analysis.Env {
		env = append(env, name+"="+steps[len(steps)-1].With[strings.TrimPrefix(strings.Trim(expression, "${} "), "inputs.")])
	}
	temp := j.TempDir()
	env = append(env, "BINARY="+plugin(), "KUBECONFIG="+temp+"/none", "RUNNER_TEMP="+temp, "STEP="+analysis.Run,
		"XDG_CACHE_HOME="+temp, "GITHUB_OUTPUT="+temp+"/output", "GITHUB_STEP_SUMMARY="+temp+"/summary")
	return j.shell(`BASE=git:$(git rev-parse `+base+`) origin=$(git remote get-url origin)
git clone -q . "$RUNNER_TEMP/clone"
cd "$RUNNER_TEMP/clone"
git remote set-url origin "$origin"
bash -c "$STEP" > /dev/null
cat "$GITHUB_STEP_SUMMARY"
exit "$(sed -n 's/^verdict=//p' "$GITHUB_OUTPUT")"`, env...)
}

// merge requires the pull request to pass, and deploys production.
func (j *journey) merge() {
	j.Helper()
	j.expect("the pull request check", j.check("main"), 0)
	j.run("git branch -f main")
	j.deploy("prod")
}

// deploy makes the cluster that of an environment.
func (j *journey) deploy(environment string) {
	j.reconcile(j.T, filepath.Join(j.dir, "apps", environment), func(o *manifest) { j.layout.track(o, "apps-"+environment) })
	j.useContext(j.T, environment+"-eu")
}

// aside discards the commits of an experiment.
func (j *journey) aside(experiment func()) {
	j.run("git checkout -qB experiment")
	experiment()
	j.run("git checkout -q change")
}

// dailyJob runs the pod of the page's Job, which has no repository.
func (j *journey) dailyJob() outcome {
	job, err := j.kube.BatchV1().Jobs("mesh-audit").Get(j.Context(), "first", metav1.GetOptions{})
	must(j.T, err)
	return finish(j.T, j.podCommand(j.T, &corev1.Pod{ObjectMeta: job.ObjectMeta, Spec: job.Spec.Template.Spec}))
}
