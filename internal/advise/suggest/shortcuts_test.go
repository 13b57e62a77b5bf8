package suggest

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/mesh-audit/mesh-audit/internal/dev/bigmesh"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/resource/edits"
)

// checkShortcuts compares a report with one whose stages share nothing, and run one after another.
func checkShortcuts(t *testing.T, manifests, observed string, o Options) {
	t.Helper()
	defer func() { edits.NoShortcuts = false }()
	snap, o := prepare(t, manifests, observed, o)
	describe := func(noShortcuts bool) string {
		edits.NoShortcuts = noShortcuts
		r, err := Run(t.Context(), snap, o)
		if err != nil {
			t.Fatal(err)
		}
		if len(r.Proposals) == 0 || len(r.Levels) < 2 {
			t.Fatalf("got %d proposals and %d levels, so little is compared", len(r.Proposals), len(r.Levels))
		}
		text, err := json.MarshalIndent(r, "", " ")
		if err != nil {
			t.Fatal(err)
		}
		return string(text) + manifestsOf(t, r)
	}
	if diff := cmp.Diff(describe(true), describe(false)); diff != "" {
		t.Errorf("-without shortcuts +with shortcuts:\n%s", diff)
	}
}

func TestOverridesChangeNoReport(t *testing.T) {
	meshtest.ShareShortLists(t)
	for seed := range meshtest.Seeds(12, 100) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			checkShortcuts(t, meshtest.Teams(seed, 1)[0], "", Options{SidecarsOnly: true, Exact: seed%2 == 0})
		})
	}
}

func TestConcurrentStagesChangeNoReport(t *testing.T) {
	company := bigmesh.NewCompany(20, 1)
	checkShortcuts(t, company.Manifests+company.Habits, company.Traffic, Options{SidecarsOnly: true})
}

func TestSharedZonesChangeNoReport(t *testing.T) {
	meshtest.ShareShortLists(t)
	company := bigmesh.SmallLivedIn.Company()
	checkShortcuts(t, company.Manifests, company.Traffic, Options{SidecarsOnly: true})
}

func TestHiddenServicesChangeNoReport(t *testing.T) {
	meshtest.ShareShortLists(t)
	alias := object("Service", "shop/nodes", "type: ExternalName, externalName: kubelet.ops.svc.cluster.local")
	entry := object("ServiceEntry", "shop/nodes", "hosts: [api.nodes.example], resolution: DNS, "+
		"endpoints: [{address: kubelet.ops.svc.cluster.local}], ports: [{name: tcp, number: 10250, protocol: TCP}]")
	for _, others := range []string{"", alias, entry} {
		checkShortcuts(t, baseMesh()+meshConfig("{}")+nodeService("ops/kubelet", 10250, "")+others, webToA, Options{})
	}
}
