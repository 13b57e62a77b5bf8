package release

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"

	"github.com/rogpeppe/go-internal/testscript"
	yaml "go.yaml.in/yaml/v3"
)

type actionStep struct {
	ID, If, Shell, Run, Uses string
	Env, With                map[string]string
}

// actionRunner is the part of a GitHub Actions runner that action.yaml needs.
type actionRunner struct {
	ts       *testscript.TestScript
	values   map[string]string // of expressions such as inputs.base and steps.diff.outputs.status
	defaults map[string]string
	log      strings.Builder
}

// action CODE [NAME=VALUE...] runs the steps of action.yaml and checks the job's exit code. Expressions get
// their values from the arguments, or from script variables of the same name. It sets ${outputs.NAME}.
func action(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) == 0 {
		ts.Fatalf("usage: action CODE [NAME=VALUE...]")
	}
	var definition struct {
		Inputs  map[string]struct{ Default string }
		Outputs map[string]struct{ Value string }
		Runs    struct{ Steps []actionStep }
	}
	ts.Check(yaml.Unmarshal([]byte(ts.ReadFile(ts.Getenv("ROOT")+"/action.yaml")), &definition))
	r := &actionRunner{ts: ts, values: map[string]string{}, defaults: map[string]string{}}
	for _, arg := range args[1:] {
		name, value, _ := strings.Cut(arg, "=")
		r.values[name] = value
	}
	for name, input := range definition.Inputs {
		r.defaults["inputs."+name] = r.expand(input.Default)
	}
	code := 0
	for _, step := range definition.Runs.Steps {
		if code == 0 && (step.If == "" || r.evaluate(step.If) != "") {
			code = r.run(step)
		}
	}
	for name, output := range definition.Outputs {
		ts.Setenv("outputs."+name, r.expand(output.Value))
	}
	_, err := fmt.Fprint(ts.Stdout(), r.log.String())
	ts.Check(err)
	if strconv.Itoa(code) != args[0] {
		ts.Fatalf("the job exited with %d, want %s", code, args[0])
	}
}

// use imitates GitHub's own actions. Cache entries are directories in $WORK/actions-cache.
func (r *actionRunner) use(step actionStep) {
	entries, path := filepath.Join(r.ts.Getenv("WORK"), "actions-cache"), r.expand(step.With["path"])
	name, ref, _ := strings.Cut(step.Uses, "@")
	if len(ref) != 40 { // an organization's policy of pinned actions also applies inside a composite action
		r.ts.Fatalf("step %s does not pin %s to a commit", step.ID, name)
	}
	switch name {
	case "actions/upload-artifact":
		r.ts.Check(r.ts.Exec("cp", path, r.ts.Getenv("WORK")+"/served/"))
		r.values["steps."+step.ID+".outputs.artifact-url"] = r.ts.Getenv("FORGE") + "/" + filepath.Base(path)
	case "actions/cache/save":
		r.ts.Check(os.CopyFS(filepath.Join(entries, r.expand(step.With["key"])), os.DirFS(path)))
		r.log.WriteString("saved the cache\n")
	case "actions/cache/restore":
		prefix, _, _ := strings.Cut(r.expand(step.With["restore-keys"]), "\n")
		if matches, _ := filepath.Glob(filepath.Join(entries, prefix+"*")); len(matches) > 0 {
			r.ts.Check(os.CopyFS(path, os.DirFS(matches[0])))
			r.values["steps."+step.ID+".outputs.cache-matched-key"] = filepath.Base(matches[0])
		}
	default:
		r.ts.Fatalf("step %s uses an unknown action", step.ID)
	}
}

func (r *actionRunner) run(step actionStep) int {
	if step.Uses != "" {
		r.use(step)
		return 0
	}
	if step.Shell != "bash" || strings.Contains(step.Run, "${{") {
		r.ts.Fatalf("step %s must use bash, and pass expressions through env to prevent script injection", step.ID)
	}
	outputs := r.ts.Getenv("WORK") + "/step-outputs"
	r.ts.Check(os.WriteFile(outputs, nil, 0o600))
	command := []string{"GITHUB_OUTPUT=" + outputs}
	for name, value := range step.Env {
		command = append(command, name+"="+r.expand(value))
	}
	err := r.ts.Exec("env", append(command, "bash", "--noprofile", "--norc", "-eo", "pipefail", "-c", step.Run)...)
	r.log.WriteString(r.ts.ReadFile("stdout"))
	for line := range strings.Lines(r.ts.ReadFile(outputs)) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		r.values["steps."+step.ID+".outputs."+name] = value
	}
	return exitCode(r.ts, err)
}

var actionExpression = regexp.MustCompile(`\$\{\{.*?\}\}`)

func (r *actionRunner) expand(text string) string {
	return actionExpression.ReplaceAllStringFunc(text, func(match string) string { return r.evaluate(strings.Trim(match, "${} ")) })
}

// evaluate supports names, string literals, ||, && and ==. The empty string is false.
func (r *actionRunner) evaluate(expression string) string {
	if a, b, ok := strings.Cut(expression, " || "); ok {
		return cmp.Or(r.evaluate(a), r.evaluate(b))
	}
	if a, b, ok := strings.Cut(expression, " && "); ok {
		if r.evaluate(a) == "" {
			return ""
		}
		return r.evaluate(b)
	}
	if a, b, ok := strings.Cut(expression, " == "); ok {
		if r.evaluate(a) != r.evaluate(b) {
			return ""
		}
		return "true"
	}
	if strings.HasPrefix(expression, "'") {
		return strings.Trim(expression, "'")
	}
	return cmp.Or(r.values[expression], r.ts.Getenv(expression), r.defaults[expression])
}

// commitOf implements "commit VARIABLE REPOSITORY REVISION", which stores the revision's SHA.
func commitOf(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 3 {
		ts.Fatalf("usage: commit VARIABLE REPOSITORY REVISION")
	}
	ts.Check(ts.Exec("git", "-C", args[1], "rev-parse", args[2]))
	ts.Setenv(args[0], strings.TrimSpace(ts.ReadFile("stdout")))
}
