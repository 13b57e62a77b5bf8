package plugin_test

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"reflect"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

// reportsByEnvironment runs diff, and splits its report.
func reportsByEnvironment(t *testing.T, flags string) map[string]*result.Diff {
	t.Helper()
	_, stdout, stderr := run(t, strings.Fields("diff --base HEAD^ -o json --traffic traffic.csv "+flags)...)
	all := &result.Diff{}
	if err := json.Unmarshal([]byte(stdout), all); err != nil {
		t.Fatalf("%v\n%s", err, stderr)
	}
	reports := map[string]*result.Diff{}
	for _, d := range append(all.OtherEnvironments, all) {
		d.OtherEnvironments, d.AcceptCommand = nil, ""
		reports[d.Environment] = d
	}
	return reports
}

func TestJointRunEqualsSingleRuns(t *testing.T) {
	if ranInOwnProcess(t) {
		return
	}
	text, err := os.ReadFile("../testdata/outages/mesh.yaml")
	if err != nil {
		t.Fatal(err)
	}
	edits := [][2]string{
		{"{host: cart}", "{host: cart, subset: v9}"}, {"{host: cart}", "{host: web}"}, {"image: cart", "image: cart2"},
		{"selector: {app: cart}", "selector: {app: crat}"}, {"hosts: [shop.example.com]", "hosts: 5"},
	}
	keys := []string{"", "fail-on: rerouted", "inject: all", "istio-version: 1.30.0", "lint-skip: MA1", "namespace: shop", "var: A=b"}
	names := []string{"a", "b", "c"}
	for seed := range meshtest.Seeds(3, 8) {
		random := rand.New(rand.NewPCG(seed, 0))
		base, head := repository{"traffic.csv": "shop,web,cart.shop.svc.cluster.local\nedge,ingress,cart.shop.svc.cluster.local\n"}, repository{}
		base[".mesh-audit.yaml"] = "fail-on: lost\ndefault-environment: " + names[random.IntN(len(names))] + "\nenvironments:\n"
		for _, name := range names {
			edit := edits[random.IntN(len(edits))]
			base[".mesh-audit.yaml"] += fmt.Sprintf("  %s: {filename: %[1]s, %s}\n", name, keys[random.IntN(len(keys))])
			base[name+"/mesh.yaml"] = string(text)
			head[name+"/mesh.yaml"] = strings.Replace(string(text), edit[0], edit[1], 1)
		}
		commitAll(t, base, base.with(head))
		joint := reportsByEnvironment(t, "")
		for _, name := range names {
			if alone := reportsByEnvironment(t, "--environment "+name)[name]; alone == nil || !reflect.DeepEqual(joint[name], alone) {
				t.Errorf("seed %d: the report of %s differs in a joint run", seed, name)
			}
		}
	}
}
