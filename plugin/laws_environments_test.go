package plugin_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

// lawEnvironment is the settings and files of an environment, in which NAME is its name, with some edits of those files.
type lawEnvironment struct {
	settings string
	files    repository
	edits    [][3]string // file, old and new text
}

var (
	lawApplication = meshtest.Namespaces("shop") + appWithService("shop/cart") + appWithEnv("shop/web", "CART_URL=http://cart:80")
	lawPartner     = meshtest.Object("ServiceEntry", "shop/partner", `hosts: ["api.${DOMAIN_NAME}"]`, "resolution: DNS",
		"ports: [{number: 443, name: tls, protocol: TLS}]")
	lawEdits = [][3]string{{"NAME/app.yaml", "replicas: 1", "replicas: 2"}, {"NAME/app.yaml", "cart:80", "cart:81"}}
)

var lawEnvironments = []lawEnvironment{
	{
		settings: "kustomize: [NAME]", edits: [][3]string{{"vars/NAME.yaml", "one.example", "two.example"}},
		files: repository{
			"NAME/kustomization.yaml": "resources: [app.yaml]", "NAME/app.yaml": lawApplication + lawPartner,
			"vars/NAME.yaml": "DOMAIN_NAME: one.example\n",
		},
	},
	{settings: "filename: [NAME]", files: repository{"NAME/app.yaml": lawApplication}, edits: lawEdits},
	{
		settings: "kustomize: [NAME]", edits: append([][3]string{{"shared/NAME/kustomization.yaml", "[]", "[deny.yaml]"}}, lawEdits...),
		files: repository{
			"NAME/kustomization.yaml": "resources: [app.yaml, ../shared/NAME]", "NAME/app.yaml": lawApplication,
			"shared/NAME/kustomization.yaml": "{namespace: shop, resources: []}",
			"shared/NAME/deny.yaml":          meshtest.Object("AuthorizationPolicy", "shop/deny"),
		},
	},
	{
		settings: "releases: [{name: pay, namespace: shop, chart: ./chart, values: [NAME/values.yaml]}]",
		files:    payChart.with(repository{"NAME/values.yaml": "{client: web, debug: false}"}),
		edits:    [][3]string{{"NAME/values.yaml", "web", "batch"}, {"NAME/values.yaml", "false", "true"}},
	},
}

// Checking all environments gives the worst of the results of checking each alone, although it skips the unchanged ones.
func TestAllEnvironmentsGiveTheWorstResult(t *testing.T) {
	if ranInOwnProcess(t) {
		return
	}
	names, bestFirst, seen := []string{"one", "two", "three"}, []int{passes, noVerdict, breaks}, map[int]bool{}
	for seed := range meshtest.Seeds(12, 100) {
		random := rand.New(rand.NewPCG(seed, 0))
		base, head, settings := repository{}, repository{}, "environments:\n"
		for _, name := range names {
			e, own := lawEnvironments[random.IntN(len(lawEnvironments))], strings.NewReplacer("NAME", name)
			settings += "  " + name + ": {" + own.Replace(e.settings) + "}\n"
			for file, text := range e.files {
				base[own.Replace(file)], head[own.Replace(file)] = own.Replace(text), own.Replace(text)
			}
			if edit := e.edits[random.IntN(len(e.edits))]; random.IntN(2) == 0 {
				head = head.edited(t, own.Replace(edit[0]), edit[1], edit[2])
			}
		}
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			commitAll(t, base.with(repository{settingsFile: settings}), head.with(repository{settingsFile: settings}))
			check := func(flags ...string) (int, string) {
				status, stdout, stderr := run(t, append([]string{"diff", "--base", "HEAD^", "--fail-on", recommendedCheck}, flags...)...)
				if !slices.Contains(bestFirst, status) {
					t.Fatalf("exit code %d: %s%s", status, stdout, stderr)
				}
				return status, stdout + stderr
			}
			worst := 0
			for _, name := range names {
				status, _ := check("--environment", name)
				worst = max(worst, slices.Index(bestFirst, status))
			}
			seen[bestFirst[worst]] = true
			if status, output := check(); status != bestFirst[worst] {
				t.Errorf("exit code %d, want %d:\n%s%s", status, bestFirst[worst], settings, output)
			}
		})
	}
	if len(seen) < len(bestFirst) {
		t.Errorf("the changes give only the exit codes %v", seen)
	}
}
