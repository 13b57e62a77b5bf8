package verdict

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

// scopedMesh is a small mesh in which each choice selects one of several versions of a resource.
type scopedMesh struct {
	fixed, services, workloads string
	versions                   [][]string
	choices                    []int
}

func (m *scopedMesh) choose(r *rand.Rand, versions ...string) {
	m.versions = append(m.versions, versions)
	m.choices = append(m.choices, r.IntN(len(versions)))
}

func (m *scopedMesh) resources() string {
	text := m.fixed
	for i, choice := range m.choices {
		text += m.versions[i][choice]
	}
	return text
}

// edit replaces one resource with another of its versions.
func (m *scopedMesh) edit(r *rand.Rand) (description string) {
	i := r.IntN(len(m.choices))
	versions, old := m.versions[i], m.choices[i]
	m.choices[i] = (old + 1 + r.IntN(len(versions)-1)) % len(versions)
	return "before:\n" + versions[old] + "after:\n" + versions[m.choices[i]]
}

func randomScopedMesh(r *rand.Rand) *scopedMesh {
	names := []string{"shop", "billing", "data"}
	sometimes := func(text string) string { return []string{"", text}[r.IntN(2)] }
	m := &scopedMesh{fixed: meshtest.Namespaces(names...) + sometimes(strictMesh) + sometimes(unrelatedApplication)}
	m.choose(r, "", registryOnly, registryOnly+meshtest.Object("Sidecar", "istio-system/default", "egress: [{hosts: [./*]}]"))
	for i, ns := range names {
		next, other := names[(i+1)%3], names[(i+2)%3]
		for _, app := range []string{"web", "api"} {
			m.workloads += meshtest.Workload{Name: ns + "/" + app}.String()
			m.services += meshtest.Object("Service", ns+"/"+app, "selector: {app: "+app+"}, ports: [{name: http, port: 8080}]")
		}
		sidecars := func(name, selector string) []string {
			onPort := "{port: {number: %d, name: http, protocol: HTTP}, hosts: [" + next + "/*]}, {hosts: [./*]}"
			versions := []string{""}
			for _, egress := range []string{
				"{hosts: [./*]}", `{hosts: ["*/*"]}`, "{hosts: [./*, " + next + "/*]}", "{hosts: [./*, " + next + "/*, " + other + "/*]}",
				"{hosts: [./*, " + next + "/api." + next + ".svc.cluster.local]}", fmt.Sprintf(onPort, 8080),
			} {
				versions = append(versions, meshtest.Object("Sidecar", ns+"/"+name, selector, "egress: ["+egress+"]"))
			}
			return append(versions, meshtest.Object("Sidecar", ns+"/"+name, selector, "egress: ["+fmt.Sprintf(onPort, 9090)+"]"))
		}
		m.choose(r, sidecars("default", "")...)
		if r.IntN(3) == 0 {
			m.choose(r, sidecars("web", "workloadSelector: {labels: {app: web}}")...)
		}
		exported := func(kind, spec string) []string {
			versions := []string{""}
			for _, to := range []string{"", "exportTo: [.]", "exportTo: [., " + other + "]"} {
				versions = append(versions, meshtest.Object(kind, ns+"/api", spec, to))
			}
			return versions
		}
		m.choose(r, exported("ServiceEntry", "hosts: ["+ns+".example.com], resolution: DNS, ports: [{number: 443, name: tls, protocol: TLS}]")...)
		if r.IntN(2) == 0 {
			m.choose(r, exported("DestinationRule", "host: api, subsets: [{name: v1, labels: {version: v1}}]")[1:]...)
			m.choose(r, exported("VirtualService", "hosts: [api], http: [{route: [{destination: {host: api, subset: v1}}]}]")...)
		}
	}
	return m
}

// TestVerdictsWithoutWorkloads takes the verdict on the complete mesh as the truth.
func TestVerdictsWithoutWorkloads(t *testing.T) {
	t.Chdir(t.TempDir())
	inputs := []string{"without workloads", "without workloads and Services"}
	counts := map[[3]string]int{} // by input, true result and result
	for seed := range meshtest.Seeds(80, 400) {
		r := rand.New(rand.NewPCG(seed, 0))
		m := randomScopedMesh(r)
		base := m.resources()
		edit := m.edit(r)
		check := func(rest string) string {
			return string(compareTexts(t, base+rest, m.resources()+rest, "lost,unreachable").Result)
		}
		truth := check(m.services + m.workloads)
		for i, rest := range []string{m.services, ""} {
			got := check(rest)
			counts[[3]string{inputs[i], truth, got}]++
			counts[[3]string{inputs[i], truth}]++
			if truth == "passed" && got == "failed" {
				t.Errorf("seed %d, %s: a harmless edit fails\n%s", seed, inputs[i], edit)
			} else if (truth == "passed") != (got == "passed") {
				specs := slices.DeleteFunc(strings.Split(edit, "\n"), func(line string) bool { return strings.HasPrefix(line, "api") })
				t.Logf("seed %d, %s: %s instead of %s: %s", seed, inputs[i], got, truth, specs)
			}
		}
	}
	// The known disagreements with the complete mesh, for each input. With Services, no outage passes.
	type disagreements struct{ blocked, missed int }
	known := []disagreements{{0, 0}, {2, 1}}
	if meshtest.Thorough() {
		known = []disagreements{{3, 0}, {14, 3}}
	}
	for i, input := range inputs {
		harmless, outages := counts[[3]string{input, "passed"}], counts[[3]string{input, "failed"}]
		blocked, missed := counts[[3]string{input, "passed", "incomplete"}], counts[[3]string{input, "failed", "passed"}]
		t.Logf("%s: %d of %d harmless edits are incomplete, and %d of %d outages pass", input, blocked, harmless, missed, outages)
		if blocked != known[i].blocked || missed != known[i].missed || min(harmless, outages) < 10 {
			t.Errorf("%s: want %+v, among at least 10 harmless edits and 10 outages", input, known[i])
		}
	}
}
