package plugin_test

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/advise/suggest"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/dev/repotest"
	"github.com/mesh-audit/mesh-audit/plugin"
)

// planFollower is a user who deploys one step at a time, and runs suggest again.
type planFollower struct {
	*testing.T
	input   []string // the flags that read the mesh
	traffic string
	deploy  func(*suggest.PlanStep) // what the step's commands leave to do
}

func (f *planFollower) plan() *suggest.SavingsPlan {
	r := suggestJSON(f.T, slices.Concat(f.input, []string{"--traffic", f.traffic})...)
	if r.Plan == nil {
		f.Fatalf("no plan; gaps: %+v", r.Gaps)
	}
	return r.Plan
}

func (f *planFollower) measure() suggest.Sizes {
	var a result.Audit
	if err := json.Unmarshal(stdoutOf(f, slices.Concat([]string{"scope", "-o", "json"}, f.input)...), &a); err != nil {
		f.Fatal(err)
	}
	return suggest.Sizes{Bytes: a.Mesh.Totals.Bytes, ProxyMemory: a.Mesh.Totals.MemoryBytes}
}

func promisesOf(steps []suggest.PlanStep) (promises []string) {
	for i := range steps {
		promises = append(promises, fmt.Sprint(steps[i].Kind, steps[i].Left))
	}
	return promises
}

// follow checks that each promise of the first plan equals scope, that each check passes, and that the plan ends.
func (f *planFollower) follow(followed map[suggest.StepKind]int) {
	first := f.plan()
	if got := f.measure(); got != first.Now {
		f.Errorf("the plan starts at %+v, but scope gives %+v", first.Now, got)
	}
	plan := first
	for i := range first.Steps {
		step := &plan.Steps[0]
		f.runCommands(step)
		f.deploy(step)
		followed[step.Kind]++
		if got := f.measure(); got != first.Steps[i].Left {
			f.Errorf("%s promised %+v, but scope gives %+v", step.Title, first.Steps[i].Left, got)
		}
		plan = f.plan()
		if got, want := promisesOf(plan.Steps), promisesOf(first.Steps[i+1:]); !slices.Equal(got, want) {
			f.Fatalf("after %s, the plan is %q, want %q", step.Title, got, want)
		}
	}
}

// runCommands lets --update report the namespaces that the plan omits.
func (f *planFollower) runCommands(step *suggest.PlanStep) {
	for _, command := range step.Commands {
		args := docArguments(strings.TrimPrefix(command, "kubectl mesh-audit "))
		status, stdout, stderr := run(f.T, args...)
		isPartial := args[0] == "suggest" && len(step.SkippedNamespaces) > 0 && strings.Contains(stderr, "only some changes were written")
		if status != plugin.ExitOK && !isPartial {
			f.Fatalf("%s: exit code %d\n%s%s", command, status, stdout, stderr)
		}
	}
}

// unusedServices returns a headless Service outside the mesh, and enough other Services for workload Sidecars.
func unusedServices(seed uint64) string {
	text := meshtest.Workload{Name: "tools/agent", Replicas: 20 * int(1+seed%2), Labels: meshtest.NoSidecar}.String() +
		"---\napiVersion: v1\nkind: Namespace\nmetadata: {name: tools}\n" +
		meshtest.Object("Service", "tools/agent", "clusterIP: None, selector: {app: agent}, ports: [{name: tcp, port: 9100}]")
	for i := range 4 * (seed % 4) {
		text += meshtest.Object("Service", fmt.Sprint("shop/idle", i), "ports: [{name: http, port: 80}]")
	}
	return text
}

func TestPlanOnRandomMeshes(t *testing.T) {
	if ranInOwnProcess(t) {
		return
	}
	followed := map[suggest.StepKind]int{}
	for seed := range meshtest.Seeds(4, 24) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Chdir(t.TempDir())
			random := rand.New(rand.NewPCG(seed, 3))
			observed := "edge,ingress,cart.shop\n"
			for _, client := range meshtest.Clients {
				_, host, _ := strings.Cut(meshtest.MeshURLs[random.IntN(len(meshtest.MeshURLs))], "//")
				observed += strings.Replace(client, "/", ",", 1) + "," + host + "\n"
			}
			write(t, "calls.csv", observed)
			text := meshtest.NewRandom(seed).String() + unusedServices(seed)
			if !strings.Contains(text, "data: {mesh:") { // hiding a Service requires a known outbound policy
				text += meshtest.MeshConfig("")
			}
			write(t, "mesh.yaml", text)
			f := &planFollower{T: t, input: []string{"-f", "mesh.yaml"}, traffic: "calls.csv"}
			f.deploy = f.deployToFiles
			f.follow(followed)
		})
	}
	if t.Log(followed); len(followed) != 4 {
		t.Error("not every kind of step was followed")
	}
}

// deployToFiles also checks the steps that have no command for that.
func (f *planFollower) deployToFiles(step *suggest.PlanStep) {
	if len(step.Commands) > 0 {
		if !slices.Contains(f.input, "sidecars.yaml") {
			f.input = append(f.input, "-f", "sidecars.yaml")
		}
		return
	}
	stdoutOf(f, slices.Concat([]string{"snapshot", "-o", "step.snap"}, f.input)...)
	f.input = append(f.input, step.PreviewFlags...)
	for _, text := range step.Instructions {
		if step.Kind == suggest.HideServices {
			edited := followStep(f.T, readText(f.T, "mesh.yaml"), suggest.Note{Steps: []string{text}})[1]
			write(f.T, "mesh.yaml", readText(f.T, edited))
		}
	}
	stdoutOf(f, slices.Concat([]string{"diff", "--base", "step.snap", "--traffic", f.traffic, "--fail-on", "lost"}, f.input)...)
}

func TestPlanInRepositories(t *testing.T) {
	if ranInOwnProcess(t) {
		return
	}
	idleServices := func(team *repotest.Team, random *rand.Rand) (documents []string) {
		const template = "apiVersion: v1\nkind: Service\nmetadata:\n  name: %s-idle%d\nspec: {ports: [{name: http, port: 80}]}\n"
		for i := range random.IntN(4) {
			documents = append(documents, fmt.Sprintf(template, team.Name, i))
		}
		return documents
	}
	for _, layout := range []repotest.Layout{repotest.Teams, repotest.Overlays, repotest.Flux, repotest.Charts} {
		followed := map[suggest.StepKind]int{}
		for seed := range meshtest.Seeds(1, 6) {
			t.Run(fmt.Sprintf("%s/%d", layout, seed), func(t *testing.T) {
				repo := repotest.New(t, repotest.Options{Layout: layout, Seed: seed, Extra: idleServices})
				t.Chdir(repo.Dir)
				traffic := savedAs(t, "calls.csv", []byte(repo.Traffic()))
				f := &planFollower{T: t, input: repo.Input, traffic: traffic, deploy: func(*suggest.PlanStep) { repo.Commit(t) }}
				f.follow(followed)
			})
		}
		if followed[suggest.NamespaceSidecars] == 0 || followed[suggest.WorkloadSidecars] == 0 {
			t.Errorf("%s: only these steps were followed: %v", layout, followed)
		}
	}
}

func TestPlanStaysUntilItsStepIsDeployed(t *testing.T) {
	t.Chdir(t.TempDir())
	wide := meshtest.Object("Sidecar", "bank/default", "egress: [{hosts: [./*, shop/*]}]")
	write(t, "mesh.yaml", meshtest.Namespaces("shop", "bank")+meshtest.Workload{Name: "bank/teller"}.String()+wide+unusedServices(3))
	write(t, "calls.csv", "bank,teller,idle0.shop\n")
	f := &planFollower{T: t, input: []string{"-f", "mesh.yaml"}, traffic: "calls.csv"}
	first := f.plan()
	if len(first.Steps) == 0 || first.Steps[0].Kind != suggest.NamespaceSidecars {
		t.Fatalf("the plan is %+v", first.Steps)
	}
	f.runCommands(&first.Steps[0])
	if got, want := promisesOf(f.plan().Steps), promisesOf(first.Steps); !slices.Equal(got, want) {
		t.Errorf("after --update, the plan is %q, want %q", got, want)
	}
}

func TestPlanOfTheDemoFitsOneScreen(t *testing.T) {
	t.Setenv("COLUMNS", "80")
	if _, report, _ := runWithHeader(t, "suggest", "--demo"); strings.Count(report, "\n") > 32 {
		t.Errorf("more than 32 lines:\n%s", report)
	}
}

func TestPrintedCommandsKeepTheBaseline(t *testing.T) {
	t.Chdir(t.TempDir())
	write(t, "mesh.yaml", meshtest.Namespaces("shop")+meshtest.Workload{Name: "shop/web"}.String()+unusedServices(3))
	write(t, "calls.csv", "shop,web,idle0.shop\n")
	write(t, "before.snap", "the baseline")
	snapshotCommand := regexp.MustCompile(` kubectl mesh-audit snapshot .*`)
	for _, selection := range []string{"--all", "--namespace=shop"} {
		_, report, _ := run(t, "suggest", "-f", "mesh.yaml", "--traffic", "calls.csv", selection)
		if runPrinted(t, strings.Join(snapshotCommand.FindAllString(report, -1), "\n")) == "" {
			t.Errorf("no command saves a snapshot:\n%s", report)
		}
		if text, _ := os.ReadFile("before.snap"); string(text) != "the baseline" {
			t.Fatalf("a command has replaced the baseline:\n%s", report)
		}
	}
}
