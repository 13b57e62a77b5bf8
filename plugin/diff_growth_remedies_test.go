package plugin_test

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// growingMesh has the resources that a remedy can edit.
type growingMesh struct {
	url, settings   string
	replicas, hosts int
	entryName       string
	storeExportTo   string
	banksExportTo   string
	protocol        string
}

func (m growingMesh) save(t *testing.T) string {
	t.Helper()
	annotations, port, more := "", "port: 9092", ""
	if m.storeExportTo != "" {
		annotations = "networking.istio.io/exportTo: " + m.storeExportTo
	}
	if m.protocol != "" {
		port += ", appProtocol: " + m.protocol
	}
	if m.banksExportTo != "" {
		more = ", exportTo: " + m.banksExportTo
	}
	docs := slices.Concat(teamMesh(m.url), headless(m.replicas, annotations, port), []string{meshtest.MeshConfig(m.settings)})
	if m.hosts > 0 {
		docs = append(docs, strings.Replace(banks(m.hosts, more), "name: banks", "name: "+m.entryName, 1))
	}
	return writeMesh(t, docs)
}

var (
	annotationStep = regexp.MustCompile(`exportTo=("[^"]*")`)
	exportToStep   = regexp.MustCompile(`exportTo: (\[[^\]]*\])`)
	protocolStep   = regexp.MustCompile(`appProtocol: (\w+)`)
)

// apply returns false if a remedy only refers to suggest.
func (m *growingMesh) apply(t *testing.T, r *result.Remedy) (isEdited bool) {
	t.Helper()
	fields := map[*regexp.Regexp]*string{annotationStep: &m.storeExportTo, exportToStep: &m.banksExportTo, protocolStep: &m.protocol}
	for _, step := range r.Steps {
		isKnown := strings.Contains(step, "mesh-audit suggest")
		for pattern, field := range fields {
			if match := pattern.FindStringSubmatch(step); match != nil {
				*field = match[1]
				isKnown = true
				isEdited = true
			}
		}
		if !isKnown {
			t.Fatalf("cannot apply %q", step)
		}
	}
	return isEdited
}

func TestRemediesKeepExistingHosts(t *testing.T) {
	if ranInOwnProcess(t) {
		return
	}
	applied := 0
	for seed := range meshtest.Seeds(10, 100) {
		rng := rand.New(rand.NewPCG(seed, 0))
		pick := func(values ...string) string { return values[rng.IntN(len(values))] }
		base := growingMesh{
			url:      pick("none", "store.data:9092", "http://store.data:9092", "http://bank1.example.net"),
			settings: pick("", "outboundTrafficPolicy: {mode: REGISTRY_ONLY}", "outboundTrafficPolicy: {mode: REGISTRY_ONLY}"),
			replicas: 3, hosts: 2 * rng.IntN(2), entryName: "banks",
		}
		head := base
		head.entryName = pick("banks", "renamed")
		if rng.IntN(2) == 0 {
			head.replicas = 30
		}
		if head.replicas == base.replicas || rng.IntN(2) == 0 {
			head.hosts = 30
		}
		growth := diffOf(t, base.save(t), head.save(t)).LargeGrowth
		if growth == nil || len(growth.Remedies) == 0 {
			t.Fatalf("seed %d: got %+v, want remedies", seed, growth)
		}
		existing := []string{"store.data"}
		for i := range base.hosts {
			existing = append(existing, fmt.Sprintf("bank%d.", i))
		}
		for _, r := range growth.Remedies {
			remedied := head
			if !remedied.apply(t, &r) {
				continue
			}
			applied++
			for _, c := range diffOf(t, head.save(t), remedied.save(t), "--fail-on", "lost").Calls {
				isHost := func(prefix string) bool { return strings.Contains(c.Host+" "+c.Call.Host, prefix) }
				if effect.IsLost(&c) && slices.ContainsFunc(existing, isHost) {
					t.Errorf("seed %d: %q loses %s: %s", seed, r.Steps, c.Call.Host, c.After.Text)
				}
			}
		}
	}
	if applied == 0 {
		t.Error("no remedy had a step to apply")
	}
}

func TestExistingServiceNeedsTrafficData(t *testing.T) {
	mesh := teamMesh("none")
	const port = "name: tcp, port: 9092"
	base, head := writeMesh(t, slices.Concat(mesh, headless(3, "", port))), writeMesh(t, slices.Concat(mesh, headless(90, "", port)))
	_, out, _ := run(t, "diff", base, head, "--fail-on", "bytes>10%")
	expectText(t, strings.Join(strings.Fields(out), " "), `Use suggest with traffic data to limit who receives Service data/store`,
		`suggest --prometheus auto`, `!exportTo`)
}

// The DNS names of a new StatefulSet's pods are new hosts too, so no existing client depends on them.
func TestNewHeadlessServiceIsExported(t *testing.T) {
	mesh := append(teamMesh("none"), meshtest.Object("PeerAuthentication", "istio-system/default", "mtls: {mode: STRICT}"))
	mesh = replaced(mesh, "istio-injection: disabled", "istio-injection: enabled")
	store := replaced(headless(90, "", "name: tcp, port: 9092"), "replicas: 90,", "replicas: 90, serviceName: store,")
	_, out, _ := run(t, "diff", writeMesh(t, mesh), writeMesh(t, slices.Concat(mesh, store)), "--fail-on", "bytes>10%")
	expectText(t, strings.Join(strings.Fields(out), " "), `Annotate Service data/store with networking.istio.io/exportTo`)
}

// The namespace of a ServiceEntry always receives it, so exportTo cannot limit the growth of every proxy.
func TestNextStepMeetsTheBudget(t *testing.T) {
	mesh := teamMesh("none")
	base, head := writeMesh(t, mesh), writeMesh(t, append(mesh, banks(30, "")))
	for condition, next := range map[string]string{
		"bytes>10%":  `Next: Reduce the growth\. None of the steps below is enough`,
		"istiod>60%": `Next: Export ServiceEntry team-0/banks only to its known clients, as described below`,
	} {
		_, out, _ := run(t, "diff", base, head, "--fail-on", condition)
		expectText(t, strings.Join(strings.Fields(out), " "), next, `exportTo: \["\."\]`)
	}
}

// TestRemedyCountsProxiesBelowTheLimit sets a ceiling that only the largest proxy exceeds.
func TestRemedyCountsProxiesBelowTheLimit(t *testing.T) {
	mesh := append(teamMesh("none"), teamWorkload("Deployment", "team-2", "admin", 1, "none"),
		teamService("team-2", "admin", "", "ports: [{name: http, port: 81}, {name: http-debug, port: 82}]"))
	base := writeMesh(t, mesh)
	head := writeMesh(t, append(slices.Clone(mesh), banks(2, "")))
	largest := diffOf(t, base, head, "--fail-on", "size>1GB").Budget.Bytes
	d := diffOf(t, base, head, "--fail-on", fmt.Sprint("size>", largest-1))
	if d.ExcessGrowth == nil || d.ExcessGrowth.Proxies != 1 || len(d.ExcessGrowth.Remedies) == 0 {
		t.Fatalf("got %+v, want one proxy above the limit, and a remedy", d.ExcessGrowth)
	}
	saved := d.Head.Mesh.Totals.Bytes - totalBytes(t, append(mesh, banks(2, ", exportTo: [.]")))
	const outsideOwnNamespace = 6
	if r := d.ExcessGrowth.Remedies[0]; r.Proxies != outsideOwnNamespace || 100*max(r.SavedBytes-saved, saved-r.SavedBytes) > saved {
		t.Errorf("got %+v, want %d bytes on %d proxies", r, saved, outsideOwnNamespace)
	}
}
