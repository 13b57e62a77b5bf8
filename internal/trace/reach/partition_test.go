package reach

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// workloadSidecars returns a mesh whose clients fill more than one word of a Set, before and after most workloads get a Sidecar.
func workloadSidecars(t *testing.T) (networks [2]*dataplane.Network) {
	t.Helper()
	const workloads, perNamespace, perService = 90, 30, 6
	rng := rand.New(rand.NewPCG(1, 0))
	text := meshtest.Namespaces("n0", "n1", "n2")
	sidecars := meshtest.Object("Sidecar", "n1/default", "egress: [{hosts: [n0/*]}]", "outboundTrafficPolicy: {mode: REGISTRY_ONLY}")
	for i := range workloads {
		name := fmt.Sprintf("n%d/app%d", i/perNamespace, i)
		labels := fmt.Sprintf("{app: app%d}", i)
		text += meshtest.Workload{Name: name}.String()
		if i%perService == 0 {
			port := []string{"{name: http, port: 80}", "{name: http, port: 81}", "{name: tcp, port: 80}"}[rng.IntN(3)]
			text += meshtest.Object("Service", name, "selector: "+labels, "ports: ["+port+"]")
		}
		if rng.IntN(4) > 0 {
			server := perService * rng.IntN(workloads/perService)
			sidecars += meshtest.Object("Sidecar", name, "workloadSelector: {labels: "+labels+"}",
				fmt.Sprintf("egress: [{hosts: ['*/app%d.n%d.svc.cluster.local']}]", server, server/perNamespace))
		}
	}
	// The alias gives n2 a short name for a Service of n0.
	text += meshtest.Object("Service", "n0/web", "selector: {app: app1}", "ports: [{name: http, port: 80}]") +
		meshtest.Object("Service", "n2/alias", "type: ExternalName", "externalName: web.n0.svc.cluster.local")
	for side, snap := range meshtest.Load(t, text, text+sidecars) {
		computed, err := audit.Compute(snap, audit.Options{Details: true, Messages: true, SharedRoutes: true})
		if err != nil {
			t.Fatal(err)
		}
		networks[side] = dataplane.FromAudit(computed.Mesh(), computed.Audit)
	}
	return networks
}

func TestPartitionGroupsEqualFingerprints(t *testing.T) {
	networks := workloadSidecars(t)
	for _, sides := range [][2]int{{Base, Head}, {Head, Base}, {Head, Head}} {
		c := Compare(networks[sides[0]], networks[sides[1]], Options{})
		c.listDestinations(func(d *Destination) bool { return d.client == nil })
		if len(c.destinations) < 15 {
			t.Fatalf("got %d destinations for 15 Services", len(c.destinations))
		}
		for _, d := range c.destinations {
			checkPartition(t, c.grouper, d)
		}
	}
}

func checkPartition(t *testing.T, g *grouper, d *Destination) {
	t.Helper()
	digests := func(id int) [2]uint64 {
		f, err := g.fingerprint(g.Clients[id], d)
		if err != nil {
			t.Fatal(err)
		}
		return f.digests()
	}
	parts, err := g.partition(d)
	if err != nil {
		t.Fatal(err)
	}
	var covered Set
	shared := g.newSharedFingerprints(d)
	for _, keyed := range parts {
		part := keyed.clients
		if part.Empty() || part.Overlaps(covered) {
			t.Fatalf("%s: a part is empty or overlaps another", d.Name())
		}
		covered.AddAll(part)
		want := digests(part.First())
		got, err := shared.of(g.Clients[part.First()], keyed.key)
		if err != nil || got.digests() != want {
			t.Errorf("%s: %s shares a fingerprint that is not its own (error: %v)", d.Name(), g.NameOf(part.First()), err)
		}
		for id := range part.All {
			if digests(id) != want {
				t.Errorf("%s: %s and %s are in one part, but their fingerprints differ", d.Name(), g.NameOf(id), g.NameOf(part.First()))
			}
		}
	}
	if covered.key() != g.workloads.key() {
		t.Errorf("%s: the parts do not cover exactly the workloads", d.Name())
	}
}
