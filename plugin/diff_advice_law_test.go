package plugin_test

import (
	"fmt"
	"math/rand/v2"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

// forgottenCaller is a repository with one chart and two environments, in which cart starts to call pay without being allowed to.
type forgottenCaller struct {
	listFile, changedFile string
	secondPort            string // the name of a port of every Service; can be empty
	isProdListed          bool
	hasBudget, hasTypo    bool
}

func (c forgottenCaller) settings(environments ...string) string {
	text := "fail-on: [lost, unreachable]\nenvironments:\n"
	if c.hasBudget {
		text = strings.Replace(text, "unreachable", "unreachable, 'bytes>1kB'", 1)
	}
	for _, environment := range environments {
		text += "  " + environment + ":\n    filename: [mesh]\n    releases:\n"
		for _, name := range []string{"web", "cart", "pay", "books"} {
			text += fmt.Sprintf("    - {name: %s, namespace: shop, chart: ./chart, values: [common.yaml, %[1]s/values.yaml, %[1]s/%s.yaml]}\n",
				name, environment)
		}
	}
	return text
}

func (c forgottenCaller) revisions(t *testing.T) (before, after repository) {
	t.Helper()
	before = sharedChart().with(repository{".mesh-audit.yaml": c.settings("staging"), "common.yaml": "owner: shop\n"})
	if c.isProdListed {
		before[".mesh-audit.yaml"] = c.settings("staging", "prod")
	}
	for _, name := range []string{"web", "cart", "pay", "books"} {
		delete(before, name+".yaml")
		for _, file := range []string{"values", "staging", "prod"} {
			before[name+"/"+file+".yaml"] = "replicas: 1\n"
		}
	}
	before["web/values.yaml"] += "url: http://pay\n"
	for file := range strings.FieldsSeq(c.listFile) {
		before[file] += "callers:\n- web\n"
	}
	if c.secondPort != "" {
		before["chart/templates/workload.yaml"] = strings.Replace(listedWorkload, "8080}", "8080}, {name: "+c.secondPort+", port: 9000}", 1)
	}
	after = before.with(repository{c.changedFile: before[c.changedFile] + "url: http://pay\n"})
	if c.hasTypo {
		after["books/values.yaml"] += "url: http://pay.shop.svc.cluster.local:81\n"
	}
	if c.hasBudget {
		after["mesh/more.yaml"] = httpApplication("shop/more")
	}
	return before, after
}

// needsPatch reports whether an entry in one file has exactly the wanted effect.
func (c forgottenCaller) needsPatch() bool {
	sparesProd := c.changedFile == "cart/values.yaml" || strings.Contains(c.listFile, "staging")
	return sparesProd && c.listFile != "common.yaml" && c.secondPort != "http-admin"
}

// The law: the edit that Next names breaks no request, and opens only what it says, in every environment.
func TestAdviceDoesNoHarm(t *testing.T) {
	if ranInOwnProcess(t) {
		return
	}
	if _, err := exec.LookPath("git"); err != nil {
		t.Skip("no git program")
	}
	lists := []string{"pay/values.yaml", "pay/staging.yaml pay/prod.yaml", "pay/values.yaml pay/staging.yaml", "common.yaml"}
	for seed := range meshtest.Seeds(12, 80) {
		random := rand.New(rand.NewPCG(seed, 3))
		c := forgottenCaller{
			listFile: lists[seed%4], changedFile: []string{"cart/values.yaml", "cart/staging.yaml"}[seed/4%2],
			secondPort:   []string{"", "", "http-metrics", "http-metrics", "http-admin"}[random.IntN(5)],
			isProdListed: random.IntN(2) == 0, hasBudget: random.IntN(3) == 0, hasTypo: random.IntN(3) == 0,
		}
		t.Run(fmt.Sprint(seed), func(t *testing.T) { testAdvice(t, c) })
	}
}

var repairInstruction = regexp.MustCompile(`To keep the change, (.*?)(\. [A-Z]|$)`)

func testAdvice(t *testing.T, c forgottenCaller) {
	before, after := c.revisions(t)
	commitAll(t, before, after)
	_, patch, _ := run(t, "diff", "--base", "HEAD^", "-o", "patch")
	status, report, stderr := run(t, "diff", "--base", "HEAD^", "--all")
	text := strings.Join(strings.Fields(report), " ")
	instruction := repairInstruction.FindString(text)
	if status != 1 || instruction == "" || patch == "" && c.needsPatch() {
		t.Fatalf("%+v: exit status %d, want 1 and a repair\n%s%s", c, status, report, stderr)
	}
	if patch == "" {
		if strings.Contains(instruction, ".yaml") || !strings.Contains(instruction, "Helm release pay") {
			t.Errorf("%+v: without a trial, the advice must name only the resource and its release: %s", c, instruction)
		}
		return
	}
	for _, edited := range regexp.MustCompile(`(?m)^\+\+\+ b/(.*)`).FindAllStringSubmatch(patch, -1) {
		expectText(t, instruction, "adds cart to callers in "+regexp.QuoteMeta(edited[1]))
	}
	write(t, ".mesh-audit.yaml", c.settings("staging", "prod"))
	earlier := map[string]sets.Set[string]{}
	for _, environment := range []string{"staging", "prod"} {
		earlier[environment] = grantsOf(t, []string{"--environment", environment})
	}
	applyPatch(t, patch)
	for environment, old := range earlier {
		current := grantsOf(t, []string{"--environment", environment})
		if lost := old.Difference(current); lost.Len() > 0 {
			t.Errorf("%+v: %s loses %v\n%s", c, environment, sets.List(lost), patch)
		}
		for grant := range current.Difference(old) {
			isOfChange := environment == "staging" || c.changedFile == "cart/values.yaml"
			isStated := strings.Contains(grant, " 80 ") || strings.Contains(text, "its metrics port 9000")
			if !isOfChange || !isStated || !strings.Contains(grant, "shop/cart{pay.shop") {
				t.Errorf("%+v: %s gains %s\n%s", c, environment, grant, report)
			}
		}
	}
	if status, explanation, _ := run(t, "explain", "shop/cart", "http://pay", "--environment", "staging"); status != 0 {
		t.Errorf("%+v: the request still fails\n%s%s", c, patch, explanation)
	}
	write(t, ".mesh-audit.yaml", before[".mesh-audit.yaml"])
	status, _, _ = run(t, "diff", "--base", "HEAD^")
	if strings.Contains(text, "The check passes with it") != (status == 0) || (status == 0) == (c.hasBudget || c.hasTypo) {
		t.Errorf("%+v: exit status %d with the patch\n%s", c, status, report)
	}
}
