package change_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/change"
	"github.com/mesh-audit/mesh-audit/internal/analyze/lint"
	"github.com/mesh-audit/mesh-audit/internal/dev/bigmesh"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	shortcuts "github.com/mesh-audit/mesh-audit/internal/resource/edits"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
	"github.com/mesh-audit/mesh-audit/report"
)

// completeDiff returns the lines of the text, Markdown and JSON reports, with requests and lint findings, and the cost of each service.
func completeDiff(t *testing.T, base, head *snapshot.Snapshot, noShortcuts bool) []string {
	t.Helper()
	check := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	shortcuts.NoShortcuts = noShortcuts
	defer func() { shortcuts.NoShortcuts = false }()
	defer func(usual int) { xdslist.SegmentLength = usual }(xdslist.SegmentLength)
	if noShortcuts {
		xdslist.SegmentLength = 1 << 20
	}
	before, err := audit.Compute(base, audit.Options{
		Details: true, Messages: true, Watch: lint.Watched, BriefReasons: true, SharedRoutes: !noShortcuts,
	})
	check(err)
	after, err := before.Change(head, nil)
	check(err)
	d, err := change.Diff(t.Context(), change.SideOf(before, "base"), change.SideOf(after, "head"), change.Options{})
	check(err)
	if len(base.Remotes) > 0 { // the order of a finding's requests follows the groups of clients, which an exhaustive search splits
		for i := range d.Calls {
			slices.SortFunc(d.Calls[i].Requests, func(x, y result.AffectedRequest) int { return strings.Compare(fmt.Sprint(x), fmt.Sprint(y)) })
		}
	}
	lint.Compare(before, after, d, lint.Options{})
	var text strings.Builder
	check(report.Diff(&text, d, report.DiffOptions{All: true}))
	check(report.DiffMarkdown(&text, d))
	for _, computed := range []*audit.Computation{before, after} {
		for _, svc := range computed.Audit.Services {
			fmt.Fprintln(&text, svc.Host, svc.Total, svc.Proxies, svc.MemoryBytes)
		}
	}
	check(report.DocumentJSON(&text, d))
	return strings.Split(text.String(), "\n")
}

// separateFiles gives each resource its own file, because lint has a focus only if the changed file contains little else.
func separateFiles(snapshots []*snapshot.Snapshot) {
	for _, snap := range snapshots {
		for _, table := range snap.Tables() {
			for meta := range table.All() {
				meta.Source = result.Source{File: meta.Kind + "/" + meta.Namespace + "/" + meta.Name}
			}
		}
	}
}

func TestShortcutsChangeNoReport(t *testing.T) {
	for i := range uint64(max(editCount()/16, 3)) {
		m := randomMesh(*firstSeed + i)
		sides := meshtest.Load(t, m.String(), m.Edit().String(), m.EditKinds("VirtualService").String(),
			m.EditKinds("AuthorizationPolicy").String(), m.String(), m.EditKinds("Sidecar").String())
		sides[4].Overrides.IstioVersion = "1.30.3"
		separateFiles(sides)
		for edit, head := range sides[1:] {
			checkShortcuts(t, fmt.Sprintf("seed %d, edit %d", *firstSeed+i, edit), sides[0], head)
		}
	}
	// Namespaces override each other's DestinationRules, and an EnvoyFilter patches every inbound listener.
	mesh := teams(nil, false) +
		meshtest.Object("DestinationRule", "b/sticky", "host: app1.c.svc.cluster.local", "exportTo: [.]",
			"trafficPolicy: {loadBalancer: {consistentHash: {useSourceIp: true}}}") +
		meshtest.Object("DestinationRule", "c/idle", "host: app2.a.svc.cluster.local",
			"trafficPolicy: {connectionPool: {tcp: {idleTimeout: 5s}}}") +
		meshtest.Object("EnvoyFilter", "istio-system/headers", "configPatches: [{applyTo: NETWORK_FILTER, patch: {operation: MERGE, "+
			"value: {typed_config: {max_request_headers_kb: 96, "+
			"'@type': type.googleapis.com/envoy.extensions.filters.network.http_connection_manager.v3.HttpConnectionManager}}}}]")
	sidecars := meshtest.Object("Sidecar", "istio-system/default", "egress: [{hosts: [a/*]}]") +
		meshtest.Object("Sidecar", "a/default", "egress: [{hosts: ['*/*']}]")
	sides := meshtest.Load(t, mesh, mesh+sidecars)
	checkShortcuts(t, "added Sidecars", sides[0], sides[1])
	checkShortcuts(t, "removed Sidecars", sides[1], sides[0])

	// The first namespace is too large to be the base of the others, and the edited route moves to another line.
	mesh = teams(nil, false)
	for i := range 14 {
		mesh += meshtest.Object("Service", fmt.Sprint("a/more", i), "selector: {app: app0}", "ports: [{name: http, port: 80}]")
	}
	route := func(to string) string {
		return meshtest.Object("VirtualService", "a/more0", "hosts: [more0]", "http: [{route: [{destination: {host: "+to+"}}]}]")
	}
	sides = meshtest.Load(t, mesh+route("more1"), mesh+"\n\n"+route("missing"), route("missing")+mesh, mesh+route("more1")+sidecars)
	for edit, head := range sides[1:] {
		checkShortcuts(t, fmt.Sprint("a large namespace, edit ", edit), sides[0], head)
	}
}

func TestShortcutsChangeNoReportOfTeams(t *testing.T) {
	meshtest.ShareShortLists(t)
	sidecar := meshtest.Object("Sidecar", "istio-system/default", "egress: [{hosts: [./*, red/*]}]")
	strict := meshtest.Object("PeerAuthentication", "istio-system/default", "mtls: {mode: STRICT}")
	for seed := range meshtest.Seeds(3, 24) {
		meshes := meshtest.Teams(seed, 4)
		sides := meshtest.Load(t, append(meshes, meshes[0]+sidecar, meshes[0]+strict)...)
		for edit, head := range sides[1:] {
			checkShortcuts(t, fmt.Sprintf("seed %d, edit %d", seed, edit), sides[0], head)
		}
	}
}

func TestShortcutsChangeNoReportOfLivedInCluster(t *testing.T) {
	meshtest.ShareShortLists(t)
	base := bigmesh.SmallLivedIn.Company().Manifests
	const exporter = "metadata: {name: node-exporter,"
	heads := map[string]string{
		"route":    strings.Replace(base, "}}], timeout: 10s", ", subset: missing}}], timeout: 10s", 1),
		"exportTo": strings.Replace(base, exporter, exporter+" annotations: {networking.istio.io/exportTo: '.'},", 1),
		"Sidecar":  base + meshtest.Object("Sidecar", "shop-0/default", "egress: [{hosts: [./*, istio-system/*, kube-system/*]}]"),
		"entry": base + meshtest.Object("ServiceEntry", "egress/nodes", "hosts: [nodes.example]", "addresses: [172.31.0.2]",
			"ports: [{number: 9100, name: tcp, protocol: TCP}]"),
	}
	for name, head := range heads {
		if head == base {
			t.Fatalf("%s: the edit changes nothing", name)
		}
		sides := meshtest.Load(t, base, head)
		checkShortcuts(t, name, sides[0], sides[1])
	}
}

// checkShortcuts returns the headline of the report.
func checkShortcuts(t *testing.T, name string, base, head *snapshot.Snapshot) string {
	t.Helper()
	got, want := completeDiff(t, base, head, false), completeDiff(t, base, head, true)
	for line := range min(len(got), len(want)) { // the last line of a report is unique
		if from := max(0, line-12); got[line] != want[line] {
			t.Errorf("%s: got %v, want it to end with %s", name, got[from:line+1], want[line])
			break
		}
	}
	return got[0]
}
