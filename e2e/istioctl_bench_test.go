package e2e

import (
	"encoding/json"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"
)

// BenchmarkIstioctlFindings counts the meshes in which istioctl analyze and lint report the same resource, for docs/accuracy.md.
func BenchmarkIstioctlFindings(b *testing.B) {
	var faulty, found, healthy, reported int
	forEachCase(b, func(name, _, kubeconfig string) {
		ours := lintObjects(b, kubeconfig)
		theirs := analyzeObjects(b, kubeconfig)
		b.Logf("%s: lint reports %q, istioctl analyze reports %q", name, ours, theirs)
		if len(ours) == 0 {
			healthy++
			if len(theirs) > 0 {
				reported++
			}
			return
		}
		faulty++
		if slices.ContainsFunc(ours, func(object string) bool { return slices.Contains(theirs, object) }) {
			found++
		}
	})
	b.Logf("istioctl analyze names the faulty resource in %d of %d meshes, and reports a problem in %d of %d other meshes",
		found, faulty, reported, healthy)
}

const planted = `
apiVersion: networking.istio.io/v1
kind: VirtualService
metadata: {name: planted, namespace: shop}
spec:
  hosts: [planted.example]
  http:
  - route:
    - destination: {host: nowhere.shop.svc.cluster.local}
`

// BenchmarkIstioctlSpeed compares the time and API requests of istioctl analyze and scope.
// istioctl must find a deliberate fault, which shows that its analyzers ran.
func BenchmarkIstioctlSpeed(b *testing.B) {
	change(b, small, planted)
	theirs, ours := time.Hour, time.Hour
	var analyzed, report outcome
	for range rounds {
		analyzed = analyze(b, small.kubeconfig)
		theirs = min(theirs, analyzed.took)
		report = mustAudit(b, small.kubeconfig, "scope", "-o", "json")
		ours = min(ours, report.took)
	}
	p := startProxy(b, small, nil)
	analyze(b, p.kubeconfig)
	theirRequests := len(p.requests())
	p = startProxy(b, small, nil)
	mustAudit(b, p.kubeconfig, "scope", "-o", "json")
	ourRequests := len(p.requests())
	var findings []struct {
		Code, Level, Origin, Message string
	}
	if err := json.Unmarshal([]byte(analyzed.stdout), &findings); err != nil {
		b.Fatalf("%v\n%s%s", err, analyzed.stderr, analyzed.stdout)
	}
	found := false
	codes := map[string]int{}
	for _, f := range findings {
		codes[f.Code+" "+f.Level]++
		found = found || f.Code == "IST0101" && strings.Contains(f.Origin, "planted")
	}
	if !found {
		b.Errorf("istioctl analyze did not find the planted fault:\n%s", analyzed.stdout)
	}
	b.Logf("istioctl analyze: %s, %d requests, %d findings %v; kubectl mesh-audit scope: %s, %d requests, %d proxies (best of %d)",
		theirs.Round(time.Millisecond), theirRequests, len(findings), codes,
		ours.Round(time.Millisecond), ourRequests, decode(b, report).Mesh.Proxies, rounds)
}

// analyze runs istioctl analyze, which exits with an error status if it has findings.
func analyze(t testing.TB, kubeconfig string) outcome {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), bin("istioctl"), "analyze", "-A", "--kubeconfig", kubeconfig, "-o", "json")
	cmd.Env = command(t, kubeconfig).Env
	return finish(t, cmd)
}

// analyzeObjects returns the resources that istioctl analyze reports.
// It omits namespaces and workloads: those findings are about injection, which the cases do not configure.
func analyzeObjects(t testing.TB, kubeconfig string) []string {
	t.Helper()
	out := analyze(t, kubeconfig)
	var findings []struct{ Code, Level, Origin string }
	if err := json.Unmarshal([]byte(out.stdout), &findings); err != nil {
		t.Fatalf("%v\n%s", err, out.stderr)
	}
	var names []string
	for _, f := range findings {
		kind, _, _ := strings.Cut(f.Origin, " ")
		isAboutInjection := kind == "Namespace" || kind == "Pod" || kind == "Deployment"
		if f.Level != "Info" && !isAboutInjection {
			names = append(names, f.Origin)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}
