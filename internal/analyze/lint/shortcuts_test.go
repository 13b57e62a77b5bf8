package lint

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"reflect"
	"slices"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/edit"
	"github.com/mesh-audit/mesh-audit/internal/dev/bigmesh"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/internal/resource/edits"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// faultyMesh has more clusters than maxClustersPerTry.
func faultyMesh() *snapshot.Snapshot {
	return snapshotOf(bigmesh.Shape{Namespaces: 24, Services: 200, Endpoints: 200, Proxies: 200, Rules: 60, Policies: 20, Faults: 40})
}

func snapshotOf(shape bigmesh.Shape) *snapshot.Snapshot {
	b := snapshot.NewBuilder()
	for o := range shape.Objects() {
		b.Add(o, result.Source{})
	}
	return b.Build()
}

func TestExcerptAgreesWithWholeMesh(t *testing.T) {
	o := &Options{Rules: Rules}
	computed, err := compute(faultyMesh(), o)
	if err != nil {
		t.Fatal(err)
	}
	p, verdicts := judged(computed, o), map[bool]int{}
	for _, f := range p.findings {
		if f.dead == nil || len(f.edits) == 0 || verdicts[true] == 3 {
			continue
		}
		route := p.destinationOf(f.dead)
		useless := result.Fix{Object: route.object, Field: route.field, YAML: "subset: missing"}
		for _, e := range []result.Fix{f.edits[0], useless} {
			if !p.isLarge() {
				t.Fatal("the mesh is too small for an excerpt")
			}
			want := false
			if edited, err := edit.Apply(p.input(), &e); err == nil {
				whole, err := compute(edited, o)
				want = err == nil && trial{p, func() outcome {
					return outcomeOf(newPass(whole, o), f, p.countAt(Find(f.Rule))[placeOfFinding(f)], Rules)
				}}.resolves()
			}
			if verdicts[want]++; p.try(&e, f, o).resolves() != want {
				t.Errorf("%s, fix %q: the whole mesh gives %t, and the excerpt does not", f.Message, e.YAML, want)
			}
		}
	}
	excerpts := 0
	for range p.controls.Range {
		excerpts++
	}
	if verdicts[true] == 0 || verdicts[false] == 0 || excerpts == 0 {
		t.Errorf("got the verdicts %v from %d excerpts, want some of each", verdicts, excerpts)
	}
}

func TestConcurrentRulesAgreeWithOnePass(t *testing.T) {
	snapshots, separated := []*snapshot.Snapshot{faultyMesh()}, 0
	for seed := range uint64(20) {
		snapshots = append(snapshots, meshtest.Load(t, meshtest.NewRandom(seed).String())...)
	}
	for i, snap := range snapshots {
		o := &Options{Rules: Rules}
		computed, err := compute(snap, o)
		if err != nil {
			t.Fatal(err)
		}
		concurrent, single := judged(computed, o), newPass(computed, o)
		single.runAll(Rules)
		got, _ := concurrent.told()
		want, _ := single.told()
		if !reflect.DeepEqual(plain(got), plain(want)) || !slices.Equal(concurrent.notJudged, single.notJudged) ||
			!slices.Equal(concurrent.judged, single.judged) {
			t.Errorf("mesh %d: got %+v, want %+v", i, plain(got), plain(want))
		}
		separated += len(slices.DeleteFunc(want, func(f *finding) bool { return !slices.Contains(separableRules, f.Rule) }))
	}
	if separated == 0 {
		t.Error("the separable rules have no findings")
	}
}

// detailed computes one side of a comparison.
func detailed(t *testing.T, snap *snapshot.Snapshot) *audit.Computation {
	t.Helper()
	computed, err := audit.Compute(snap, audit.Options{Details: true, Messages: true, Watch: Watched})
	if err != nil {
		t.Fatal(err)
	}
	return computed
}

// checkCompare checks that Compare reports what two complete passes give, and returns that.
func checkCompare(t *testing.T, name string, base, head *audit.Computation) result.FindingChanges {
	t.Helper()
	got, o := audit.Compare(base.Audit, head.Audit, "base", "head"), &Options{Rules: Rules}
	want := *got
	Compare(base, head, got, *o)
	compareFindings(judged(base, o), judged(head, o), &want, o)
	if !reflect.DeepEqual(got.Findings, want.Findings) {
		t.Errorf("%s: got %+v, want %+v", name, got.Findings, want.Findings)
	}
	return want.Findings
}

// loadSeparately puts each resource in its own file, because diff also lists the old findings of a changed file.
func loadSeparately(t *testing.T, texts ...string) []*snapshot.Snapshot {
	t.Helper()
	snapshots := meshtest.Load(t, texts...)
	for _, snap := range snapshots {
		setFiles(snap, func(meta *snapshot.Meta) string { return meta.Kind + "/" + meta.Namespace + "/" + meta.Name })
	}
	return snapshots
}

func setFiles(snap *snapshot.Snapshot, fileOf func(*snapshot.Meta) string) {
	for _, table := range snap.Tables() {
		for meta := range table.All() {
			meta.Source = result.Source{File: fileOf(meta)}
		}
	}
}

func TestCompareSkipsCausesOfOldFindings(t *testing.T) {
	all := faultyMesh()
	fewer := *all
	fewer.VirtualServices, fewer.AuthorizationPolicies = all.VirtualServices[4:], all.AuthorizationPolicies[1:]
	small, large := detailed(t, &fewer), detailed(t, all)
	if len(checkCompare(t, "added", small, large).New) == 0 || len(checkCompare(t, "removed", large, small).Fixed) == 0 {
		t.Error("the change has no findings")
	}
}

func TestOldFindingInAnotherFileIsNotNew(t *testing.T) {
	route := func(name string) string {
		return meshtest.Object("VirtualService", "shop/"+name, "hosts: [cart]", "http: [{route: [{destination: {host: cart}}]}]")
	}
	mesh := meshtest.Namespaces("shop") + meshtest.Workload{Name: "shop/cart"}.String() + route("first") + route("shadowed") +
		meshtest.Object("Service", "shop/cart", "selector: {app: cart}", "ports: [{name: http, port: 80}]")
	sides := meshtest.Load(t, mesh, mesh+meshtest.Object("PeerAuthentication", "shop/default"))
	for i, snap := range sides {
		setFiles(snap, func(*snapshot.Meta) string { return fmt.Sprint("side", i) })
	}
	if found := checkCompare(t, "two files", detailed(t, sides[0]), detailed(t, sides[1])); len(found.New) > 0 || len(found.Known) != 1 {
		t.Errorf("got %+v, want one known finding", found)
	}
}

// A mesh-wide change has no focus, so the two passes run concurrently.
func TestMeshWideChanges(t *testing.T) {
	reported := 0
	meshes := [][]*snapshot.Snapshot{{faultyMesh()}} // its running pods keep their proxies during an upgrade
	for seed := range meshtest.Seeds(4, 16) {
		m := meshtest.NewRandom(seed)
		edited := func() string { return m.EditKinds("PeerAuthentication").String() }
		meshes = append(meshes, loadSeparately(t, m.String(), edited(), edited()))
	}
	for n, snapshots := range meshes {
		older := *snapshots[0]
		older.Overrides.IstioVersion = "1.30.3"
		base := detailed(t, snapshots[0])
		for i, snap := range append(snapshots[1:], &older) {
			head, err := base.Change(snap, nil)
			if err != nil {
				t.Fatal(err)
			}
			found := checkCompare(t, fmt.Sprintf("mesh %d, edit %d", n, i), base, head)
			reported += len(found.New) + len(found.Fixed)
		}
	}
	if reported == 0 {
		t.Error("no change has a finding")
	}
}

func TestFocusAgreesWithCompletePasses(t *testing.T) {
	// The policy hides a dead end of the gateway.
	gateway := meshtest.Namespaces("edge") + meshtest.GatewayWorkload("edge/ingress") +
		meshtest.Object("Service", "edge/ingress", "selector: {app: ingress}", "ports: [{name: http, port: 80, targetPort: 8080}]") +
		meshtest.Object("Gateway", "edge/public", "selector: {app: ingress}",
			"servers: [{port: {number: 80, name: http, protocol: HTTP}, hosts: ['*']}]") +
		meshtest.Object("VirtualService", "edge/web", "hosts: [web.example.com]", "gateways: [public]",
			"http: [{route: [{destination: {host: ingress, port: {number: 81}}}]}]")
	meshes, focused, reported := [][]string{{gateway, gateway + meshtest.Object("AuthorizationPolicy", "edge/deny-all")}}, 0, 0
	for seed := range uint64(16) {
		m := meshtest.NewRandom(seed)
		texts := []string{m.String()}
		for _, kind := range []string{"VirtualService", "VirtualService", "VirtualService", "AuthorizationPolicy"} {
			texts = append(texts, m.EditKinds(kind).String())
		}
		routed := m.String() + m.HTTPRoute("first")
		meshes = append(meshes, texts, []string{routed + m.HTTPRoute("second"), routed, routed + m.HTTPRoute("second")})
	}
	for n, texts := range meshes {
		var sides []*audit.Computation
		for _, snap := range loadSeparately(t, texts...) {
			sides = append(sides, detailed(t, snap))
		}
		for i, head := range sides[1:] {
			base, o := sides[0], &Options{Rules: Rules}
			if i%2 == 1 {
				base, head = head, base
			}
			found := checkCompare(t, fmt.Sprintf("mesh %d, edit %d", n, i), base, head)
			if n == 0 && len(found.Fixed) == 0 {
				t.Error("the policy hides no dead end")
			}
			if newFocus(newPass(base, o), newPass(head, o), edits.Between(base, head)) != nil {
				focused, reported = focused+1, reported+len(found.New)+len(found.Fixed)+len(found.Known)
			}
		}
	}
	if focused < 65 || reported < 10 {
		t.Errorf("only %d comparisons had a focus, with %d findings", focused, reported)
	}
}

func TestFocusSkipsOnlyUnaffectedHandshakes(t *testing.T) {
	route := func(name, host, to string) string {
		return meshtest.Object("VirtualService", "shop/"+name, "hosts: ["+host+"]", "http: [{route: [{destination: {"+to+"}}]}]")
	}
	// Only the route for the host web leads to the subset that sends plaintext.
	mesh := meshtest.Namespaces("shop") + route("second", "web", "host: cart, subset: plain") +
		meshtest.Object("PeerAuthentication", "shop/default", "mtls: {mode: STRICT}") +
		meshtest.Object("DestinationRule", "shop/cart", "host: cart", "subsets: [{name: plain, trafficPolicy: {tls: {mode: DISABLE}}}]")
	for _, name := range []string{"web", "cart", "search"} {
		mesh += meshtest.Workload{Name: "shop/" + name}.String() +
			meshtest.Object("Service", "shop/"+name, "selector: {app: "+name+"}", "ports: [{name: http, port: 80}]")
	}
	for host, hidesMismatch := range map[string]bool{"web": true, "search": false} {
		snapshots, o := loadSeparately(t, mesh, mesh+route("first", host, "host: "+host)), &Options{Rules: Rules}
		base, head := detailed(t, snapshots[0]), detailed(t, snapshots[1])
		fixed := slices.ContainsFunc(checkCompare(t, host, base, head).Fixed, func(f result.Finding) bool { return f.Rule == tlsMismatch.ID })
		changed := edits.Between(base, head)
		view := head.Mesh().Views[0]
		skipped := newFocus(newPass(base, o), newPass(head, o), changed).skipsHandshakes(view, view.DestinationRules[0])
		if fixed != hidesMismatch || skipped == hidesMismatch {
			t.Errorf("route for %s: the mismatch is fixed: %t, and its check is skipped: %t", host, fixed, skipped)
		}
	}
}

func TestFocusCoversAnUnchangedTCPRoute(t *testing.T) {
	for clusterIP, wantFocus := range map[string]bool{"10.96.0.7": true, "None": false} {
		mesh := func(timeout string) string {
			return meshtest.Namespaces("shop") + meshtest.Workload{Name: "shop/web"}.String() + meshtest.Workload{Name: "shop/db"}.String() +
				meshtest.Object("Service", "shop/web", "selector: {app: web}", "ports: [{name: http, port: 8080}]") +
				meshtest.Object("Service", "shop/db", "clusterIP: "+clusterIP, "selector: {app: db}", "ports: [{name: tcp, port: 5432}]") +
				meshtest.Object("VirtualService", "shop/db", "hosts: [db]", "tcp: [{route: [{destination: {host: db, subset: missing}}]}]") +
				meshtest.Object("VirtualService", "shop/web", "hosts: [web]", "http: [{timeout: "+timeout+", route: [{destination: {host: web}}]}]")
		}
		snapshots, o := meshtest.Load(t, mesh("1s"), mesh("2s")), &Options{Rules: Rules}
		base, head := detailed(t, snapshots[0]), detailed(t, snapshots[1])
		if found := checkCompare(t, clusterIP, base, head); len(found.Known) == 0 {
			t.Errorf("clusterIP %s: the missing subset is not listed", clusterIP)
		}
		changed := edits.Between(base, head)
		if got := newFocus(newPass(base, o), newPass(head, o), changed) != nil; got != wantFocus {
			t.Errorf("clusterIP %s: focus is %t, want %t", clusterIP, got, wantFocus)
		}
	}
}

func TestFocusCoversTheApplicationsInAChangedFile(t *testing.T) {
	focused, known := 0, 0
	for seed := range uint64(16) {
		m := meshtest.NewRandom(seed)
		texts := []string{m.String(), m.EditKinds("VirtualService").String(), m.EditKinds("AuthorizationPolicy").String()}
		var sides []*audit.Computation
		for _, snap := range meshtest.Load(t, texts...) {
			setFiles(snap, func(meta *snapshot.Meta) string {
				switch {
				case !slices.Contains(applicationKinds, meta.Kind) && meta.Kind != "VirtualService" && meta.Kind != "AuthorizationPolicy":
					return "other"
				case seed%2 == 0:
					return cmp.Or(meta.Namespace, meta.Name)
				}
				return fmt.Sprint(crc32.ChecksumIEEE([]byte(meta.Kind+meta.Namespace+meta.Name)) % 12) // files that mix namespaces
			})
			sides = append(sides, detailed(t, snap))
		}
		for i, head := range sides[1:] {
			found, o := checkCompare(t, fmt.Sprintf("seed %d, edit %d", seed, i), sides[0], head), &Options{Rules: Rules}
			changed := edits.Between(sides[0], head)
			if f := newFocus(newPass(sides[0], o), newPass(head, o), changed); f != nil && f.applications {
				focused, known = focused+1, known+len(found.Known)
			}
		}
	}
	if focused < 10 || known < 10 {
		t.Errorf("only %d comparisons had applications in focus, with %d old findings", focused, known)
	}
}

func TestOnlySharedHostsAreShadowed(t *testing.T) {
	shape := bigmesh.Shape{Namespaces: 5, Services: 40, Endpoints: 40, Proxies: 40, Rules: 20, VirtualServices: 20, Faults: 20}
	snapshots, shadowed, skipped := []*snapshot.Snapshot{snapshotOf(shape)}, 0, 0
	for seed := range uint64(30) {
		snapshots = append(snapshots, meshtest.Load(t, meshtest.NewRandom(seed).String())...)
	}
	for i, snap := range snapshots {
		o := &Options{Rules: Rules}
		computed, err := compute(snap, o)
		if err != nil {
			t.Fatal(err)
		}
		p := newPass(computed, o)
		p.rule = virtualServiceShadowed
		for view, vs := range p.written() {
			switch why := p.whyNotRouted(view, vs); {
			case why != nil && why.Word == "host-shadowed":
				if shadowed++; !sharesHost(view, vs) {
					t.Errorf("mesh %d: %s is shadowed, but shares no host", i, refText(vs.Ref()))
				}
			case !sharesHost(view, vs):
				skipped++
			}
		}
	}
	if shadowed == 0 || skipped == 0 {
		t.Errorf("%d VirtualServices are shadowed and %d share no host, want some of each", shadowed, skipped)
	}
}
