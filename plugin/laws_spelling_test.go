package plugin_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

// spelling selects among the ways to write the same mesh.
type spelling struct {
	usesAnnotation bool   // for sidecar.istio.io/inject
	trustDomain    string // in principals
}

// spelledChange returns a random mesh, and a change that edits who calls the server, or whom it allows.
func spelledChange(seed uint64, s spelling) (base, head string) {
	random := rand.New(rand.NewPCG(seed, 0))
	pick := func(choices ...string) string { return choices[random.IntN(len(choices))] }
	shared := meshtest.MeshConfig("trustDomain: corp.example, trustDomainAliases: [old.example]") + appWithService("shop/api") +
		pick(meshtest.Namespaces("shop"), "") +
		meshtest.Object("PeerAuthentication", "shop/default", "mtls: {mode: "+pick("STRICT", "PERMISSIVE")+"}")
	client := func(name string) string {
		w := meshtest.Workload{Name: "shop/" + name, Labels: pick(meshtest.NoSidecar, "", "")}
		if s.usesAnnotation {
			w.Labels, w.Annotations = "", w.Labels
		}
		return workloadWith(w, pick("", envOf("API_URL=http://api")))
	}
	policy := func() string {
		source := fmt.Sprintf("%s: [%s/ns/shop/sa/%s]", pick("principals", "principals", "notPrincipals"), s.trustDomain, pick("web", "batch"))
		return meshtest.Object("AuthorizationPolicy", "shop/api", "selector: {matchLabels: {app: api}}",
			"action: "+pick("ALLOW", "ALLOW", "DENY"),
			"rules: [{from: [{source: {"+source+"}}]"+pick("", ", to: [{operation: {paths: [/metrics]}}]")+"}]")
	}
	parts := []func() string{policy, func() string { return client("web") }, func() string { return client("batch") }}
	var texts []string
	for _, part := range parts {
		texts = append(texts, part())
	}
	base = shared + strings.Join(texts, "")
	for edited := random.IntN(len(parts)); base == shared+strings.Join(texts, ""); {
		texts[edited] = parts[edited]()
	}
	return base, shared + strings.Join(texts, "")
}

// The injector reads the label and the annotation alike, and istiod treats cluster.local and each alias as the mesh's trust domain
// (Istio pkg/kube/inject/inject.go and pilot/pkg/security/trustdomain/bundle.go).
func TestSpellingChangesNoVerdict(t *testing.T) {
	if ranInOwnProcess(t) {
		return
	}
	t.Chdir(t.TempDir())
	seen := map[int]bool{}
	for seed := range meshtest.Seeds(30, 300) {
		verdict := func(s spelling) (int, string) {
			base, head := spelledChange(seed, s)
			return everything.diff(t, base, head, recommendedCheck)
		}
		want, original := verdict(spelling{trustDomain: "corp.example"})
		seen[want] = true
		for _, s := range []spelling{{true, "corp.example"}, {false, "cluster.local"}, {false, "old.example"}} {
			if got, report := verdict(s); got != want {
				t.Errorf("seed %d, %+v: exit code %d, want %d:\n%s\n%s", seed, s, got, want, report, original)
			}
		}
	}
	if !seen[passes] || !seen[breaks] {
		t.Errorf("the changes give only the exit codes %v", seen)
	}
}
