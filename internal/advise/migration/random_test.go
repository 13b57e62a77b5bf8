package migration

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	security "istio.io/api/security/v1beta1"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

// randomApp is a server whose access rules are known from how its manifests are generated.
type randomApp struct {
	name                  string
	restricted            bool     // an ALLOW policy applies
	anyMethod, onlyGET    []string // the allowed clients
	deniesAdmin           bool
	hasSubsets            bool
	ingressFrom, egressTo []string // nil without a NetworkPolicy
}

func (a *randomApp) manifests() string {
	text := app(a.name)
	var rules []string
	for _, client := range a.anyMethod {
		rules = append(rules, "{"+fromClient(client)+"}")
	}
	for _, client := range a.onlyGET {
		rules = append(rules, getFrom(client))
	}
	if len(rules) > 0 {
		text += authorize(a.name, "ALLOW", rules...)
	}
	if a.deniesAdmin {
		text += authorize(a.name, "DENY", "{to: [{operation: {paths: [/admin]}}]}")
	}
	if a.hasSubsets {
		text += subsets(a.name)
	}
	peers := func(names []string) (list string) {
		for _, name := range names {
			list += peerOf(name) + ", "
		}
		return "[" + list + "], ports: [{port: 8080}]"
	}
	pods := "podSelector: {matchLabels: {app: " + appOf(a.name) + "}}"
	if a.ingressFrom != nil {
		text += meshtest.Object("NetworkPolicy", a.name+"-in", pods, "ingress: [{from: "+peers(a.ingressFrom)+"}]")
	}
	if a.egressTo != nil {
		text += meshtest.Object("NetworkPolicy", a.name+"-out", pods, "policyTypes: [Egress]",
			"egress: [{to: "+peers(a.egressTo)+"}, {ports: [{port: 53, protocol: UDP}, {port: 15012}]}]")
	}
	return text
}

func (a *randomApp) expect(client *randomApp, method, path string) request {
	r := request{from: client.name, method: method, to: a.name, path: path}
	connects := (a.ingressFrom == nil || slices.Contains(a.ingressFrom, client.name)) &&
		(client.egressTo == nil || slices.Contains(client.egressTo, a.name))
	isAllowed := !a.restricted || slices.Contains(a.anyMethod, client.name) || method == "GET" && slices.Contains(a.onlyGET, client.name)
	switch {
	case !connects || !isAllowed || a.deniesAdmin && path == "/admin":
	case a.hasSubsets && path == "/v2":
		r.servers = appOf(a.name) + "-v2"
	default:
		r.servers = appOf(a.name)
	}
	return r
}

func randomMesh(seed uint64) (text string, table []request) {
	random := rand.New(rand.NewPCG(seed, 1))
	chance := func(percent int) bool { return random.IntN(100) < percent }
	some := func(names []string, percent int) []string {
		return filter(names, func(string) bool { return chance(percent) })
	}
	text = ambientProfile + meshtest.Namespaces("a", "b", "c")
	if chance(50) {
		text += meshtest.Object("PeerAuthentication", "istio-system/default", "mtls: {mode: STRICT}")
	}
	if chance(25) {
		text += envoyFilter("c/limit", "SIDECAR_INBOUND")
	}
	defaultDeny := some([]string{"a", "b", "c", "istio-system"}, 25)
	for _, namespace := range defaultDeny {
		text += meshtest.Object("AuthorizationPolicy", namespace+"/default-deny")
	}
	names := []string{"a/one", "a/two", "b/three", "b/four", "c/five", "c/six"}
	random.Shuffle(len(names), reflect.Swapper(names))
	var apps []*randomApp
	for i, name := range names {
		a := &randomApp{name: name, deniesAdmin: chance(20), hasSubsets: chance(35)}
		if chance(70) {
			a.anyMethod = some(names[:i], 30)
			a.onlyGET = append(some(names[:i], 50), some(names[i+1:], 4)...) // the latter can form a cycle
		}
		if chance(35) {
			a.ingressFrom = some(names, 60)
		}
		if chance(20) {
			a.egressTo = some(names, 60)
		}
		a.restricted = len(a.anyMethod)+len(a.onlyGET) > 0 ||
			slices.Contains(defaultDeny, name[:1]) || slices.Contains(defaultDeny, "istio-system")
		text += a.manifests()
		apps = append(apps, a)
	}
	for _, server := range apps {
		for _, client := range filter(apps, func(a *randomApp) bool { return a != server }) {
			table = append(table, server.expect(client, "GET", "/"), server.expect(client, "POST", "/"),
				server.expect(client, "GET", "/admin"), server.expect(client, "GET", "/v2"))
		}
	}
	return text, table
}

// checkEdits removes the first rule of each original ALLOW policy. Its client must lose access, or lint must report the policy
// and the next plan must make the edit take effect.
func (m manifests) checkEdits(t *testing.T, table []request) {
	t.Helper()
	for target, text := range m {
		var policy struct{ Spec *security.AuthorizationPolicy }
		if target.Kind != "AuthorizationPolicy" || !strings.HasSuffix(target.Name, "-allow") {
			continue
		}
		must(t, json.Unmarshal([]byte(text), &policy))
		rules := policy.Spec.GetRules()
		if len(rules) == 0 {
			continue
		}
		_, account, _ := strings.Cut(rules[0].GetFrom()[0].GetSource().GetPrincipals()[0], "/ns/")
		client := strings.Replace(account, "/sa/", "/", 1)
		server := target.Namespace + "/" + strings.TrimSuffix(target.Name, "-allow")
		denied := []request{{from: client, method: "POST", to: server, path: "/"}}
		if len(rules[0].GetTo()) > 0 {
			denied[0].method = "GET"
		}
		edited := m.after(t, Step{Patch: []Patch{{Resource: target, MergePatch: toObject(rulesPatch(rules[1:]))}}})
		if edited.isReported(t, target) {
			edited = edited.after(t, edited.plan(t, Options{}).Steps...)
		}
		others := filter(table, func(r request) bool { return r.from != client || r.to != server })
		edited.check(t, "after an edit of "+target.String(), append(others, denied...))
	}
}

func TestRandomMeshesKeepTheirAccessTable(t *testing.T) {
	moved, all := 0, 0
	for seed := range meshtest.Seeds(6, 24) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			text, table := randomMesh(seed)
			m := parse(t, text)
			plan, end := m.migrate(t, Options{}, table)
			if seed < meshtest.Seeds(1, 6) { // the search for an order is slow
				m.checkCommits(t, plan)
			}
			random := rand.New(rand.NewPCG(seed, 2))
			for _, step := range plan.Steps {
				parts := inRandomOrder(step, random)
				for i := 1; i < len(parts); i++ {
					m.after(t, parts[:i]...).check(t, step.Title+", partly", table)
				}
				m = m.after(t, step)
			}
			end.checkEdits(t, table)
			for _, ns := range plan.Namespaces {
				all++
				if ns.Planned {
					moved++
				} else {
					t.Logf("%s: %s", ns.Name, ns.Reasons[0].Text)
				}
			}
		})
	}
	t.Logf("%d of %d namespaces move", moved, all)
	if 2*moved < all {
		t.Error("fewer than half of the namespaces move")
	}
}
