package audit_test

import (
	"cmp"
	"compress/gzip"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	gocmp "github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"
	networking "istio.io/api/networking/v1alpha3"
	security "istio.io/api/security/v1beta1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

func readSnapshot(t *testing.T, file string) *snapshot.Snapshot {
	t.Helper()
	f, err := os.Open(file)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = f.Close() }()
	unzipped, err := gzip.NewReader(f)
	if err != nil {
		t.Fatal(err)
	}
	text, err := io.ReadAll(unzipped)
	if err != nil {
		t.Fatal(err)
	}
	return read(t, string(text), snapshot.Overrides{})
}

// without is the list less its element i.
func without[T any](list []T, i int) []T { return slices.Delete(slices.Clone(list), i, i+1) }

// changes are copies of a snapshot with one object each taken away or changed,
// by what was done.
func changes(snap *snapshot.Snapshot) map[string]*snapshot.Snapshot {
	out := map[string]*snapshot.Snapshot{}
	add := func(what string, m *snapshot.Meta, change func(s *snapshot.Snapshot)) {
		changed := *snap
		change(&changed)
		out[fmt.Sprintf("%s %s %s/%s", what, m.Kind, m.Namespace, m.Name)] = &changed
	}
	for i := range snap.Sidecars {
		m := &snap.Sidecars[i].Meta
		add("delete", m, func(s *snapshot.Snapshot) { s.Sidecars = without(s.Sidecars, i) })
		add("narrow", m, func(s *snapshot.Snapshot) {
			s.Sidecars = slices.Clone(s.Sidecars)
			s.Sidecars[i].Spec = &networking.Sidecar{
				WorkloadSelector: s.Sidecars[i].Spec.GetWorkloadSelector(), Egress: []*networking.IstioEgressListener{{Hosts: []string{"./*"}}},
			}
		})
	}
	for i := range snap.AuthorizationPolicies {
		m := &snap.AuthorizationPolicies[i].Meta
		add("delete", m, func(s *snapshot.Snapshot) { s.AuthorizationPolicies = without(s.AuthorizationPolicies, i) })
		add("deny", m, func(s *snapshot.Snapshot) {
			s.AuthorizationPolicies = slices.Clone(s.AuthorizationPolicies)
			s.AuthorizationPolicies[i].Spec = &security.AuthorizationPolicy{}
		})
	}
	for i := range snap.RequestAuthentications {
		add("delete", &snap.RequestAuthentications[i].Meta, func(s *snapshot.Snapshot) { s.RequestAuthentications = without(s.RequestAuthentications, i) })
	}
	for i := range snap.Telemetries {
		add("delete", &snap.Telemetries[i].Meta, func(s *snapshot.Snapshot) { s.Telemetries = without(s.Telemetries, i) })
	}
	for i := range snap.VirtualServices {
		add("delete", &snap.VirtualServices[i].Meta, func(s *snapshot.Snapshot) { s.VirtualServices = without(s.VirtualServices, i) })
		if len(snap.VirtualServices[i].Spec.GetHttp()) == 0 {
			continue
		}
		add("time out and route", &snap.VirtualServices[i].Meta, func(s *snapshot.Snapshot) {
			s.VirtualServices = slices.Clone(s.VirtualServices)
			spec := s.VirtualServices[i].Spec.DeepCopy()
			spec.Http[0].Timeout = durationpb.New(7 * time.Second)
			if len(snap.Services) > 0 && len(spec.Http[0].Route) > 0 {
				to := &snap.Services[i%len(snap.Services)].Meta
				spec.Http[0].Route[0].Destination = &networking.Destination{Host: to.Name + "." + to.Namespace + ".svc.cluster.local"}
			}
			s.VirtualServices[i].Spec = spec
		})
	}
	// Kinds that reach further.
	strict := snapshot.Config[*security.PeerAuthentication]{
		Meta: snapshot.Meta{Kind: "PeerAuthentication", Namespace: "istio-system", Name: "strict"},
		Spec: &security.PeerAuthentication{Mtls: &security.PeerAuthentication_MutualTLS{Mode: security.PeerAuthentication_MutualTLS_STRICT}},
	}
	add("replace all with", &strict.Meta, func(s *snapshot.Snapshot) {
		s.PeerAuthentications = []snapshot.Config[*security.PeerAuthentication]{strict}
	})
	for i := range min(2, len(snap.PeerAuthentications)) {
		add("delete", &snap.PeerAuthentications[i].Meta, func(s *snapshot.Snapshot) { s.PeerAuthentications = without(s.PeerAuthentications, i) })
	}
	for i := range min(2, len(snap.DestinationRules)) {
		add("delete", &snap.DestinationRules[i].Meta, func(s *snapshot.Snapshot) { s.DestinationRules = without(s.DestinationRules, i) })
	}
	for i := range min(2, len(snap.Services)) {
		add("delete", &snap.Services[i].Meta, func(s *snapshot.Snapshot) { s.Services = without(s.Services, i) })
	}
	return out
}

// moved returns a copy of a snapshot in which each object has another file and line.
func moved(snap *snapshot.Snapshot) *snapshot.Snapshot {
	out := (&snapshot.Snapshot{}).With(func(*snapshot.Meta) bool { return true }, snap)
	copied := *snap
	for i, table := range copied.Tables() {
		for meta := range out.Tables()[i].All() {
			meta.Source = result.Source{File: "head/" + meta.Source.File, Line: meta.Source.Line + 1}
		}
		table.Merge(out.Tables()[i], func(*snapshot.Meta) bool { return true })
	}
	return &copied
}

// What is taken from the audit before a change is what computing anew tells.
func TestChangeIsRun(t *testing.T) {
	files, err := filepath.Glob("../../../testdata/oracle/1.31/*.yaml.gz")
	if err != nil || len(files) < 20 {
		t.Fatalf("%d meshes, %v", len(files), err)
	}
	// gocmp cannot compare ztunnel's resources, which point back into the mesh.
	files = slices.DeleteFunc(files, func(file string) bool { return strings.HasPrefix(filepath.Base(file), "waypoints-") })
	alone, least, step := 0, 2, 20
	if meshtest.Thorough() && !testing.Short() {
		least = 8
		step = 4
	}
	for i := 0; i < len(files); i += step {
		file := files[i]
		snap := readSnapshot(t, file)
		for what, changed := range changes(snap) {
			base := snap
			if len(what)%2 == 0 { // the other way round
				base, changed = changed, base
			}
			if len(what)%3 != 0 {
				changed = moved(changed)
			}
			if checkChange(t, filepath.Base(file)+": "+what, base, changed) {
				alone++
			}
		}
	}
	if alone < least {
		t.Errorf("only %d changes computed few namespaces alone", alone)
	}
}

func TestChangeOfRoutesIsRun(t *testing.T) {
	seeds := meshtest.Seeds(6, 40)
	if testing.Short() {
		seeds = 6
	}
	for seed := range seeds {
		m := meshtest.NewRandom(seed)
		edited := func(kinds ...string) string { return m.EditKinds(kinds...).String() }
		texts := []string{m.String(), edited("VirtualService"), edited("VirtualService"), edited("AuthorizationPolicy")}
		if routed := m.String() + m.HTTPRoute("first"); seed%2 == 1 {
			texts = []string{routed + m.HTTPRoute("second"), routed + m.HTTPRoute("second"), routed, routed + m.HTTPRoute("earlier")}
			texts = append(texts, edited("VirtualService")+strings.TrimPrefix(texts[3], m.String()))
		}
		snapshots := meshtest.Load(t, texts...)
		for i, head := range snapshots[1:] {
			checkChange(t, fmt.Sprintf("seed %d, edit %d", seed, i), snapshots[i], head)
		}
	}
}

func TestChangeOfCompetingRoutesIsRun(t *testing.T) {
	mesh := meshtest.Namespaces("shop", "bank") + meshtest.Workload{Name: "shop/web"}.String() + meshtest.Workload{Name: "bank/web"}.String() +
		meshtest.Object("Service", "shop/web", "selector: {app: web}", "ports: [{name: http, port: 80}, {name: grpc, port: 9090}]") +
		meshtest.Object("Service", "shop/cart", "ports: [{name: http, port: 8080}, {name: auto, port: 7000}]") +
		meshtest.Object("Service", "shop/alias", "type: ExternalName", "externalName: cart.shop.svc.cluster.local") +
		meshtest.Object("Service", "bank/cart", "ports: [{name: http, port: 8080}]")
	route := func(name, hosts, match string) string {
		return meshtest.Object("VirtualService", "shop/"+name, "hosts: ["+hosts+"]",
			"http: [{name: "+name+", match: [{"+match+"}], route: [{destination: {host: web, port: {number: 80}}}]}]")
	}
	const regex = "uri: {regex: '/a.*'}"
	delegating := meshtest.Object("VirtualService", "shop/root", "hosts: [cart]", "http: [{delegate: {name: part, namespace: shop}}]")
	others := []string{
		"", route("later", "cart", "uri: {prefix: /b}"), route("all", "'*.shop.svc.cluster.local'", "uri: {prefix: /c}"),
		route("short", "cart.shop, web", "uri: {prefix: /d}"), delegating,
	}
	versions := []string{
		"", route("edited", "web", regex), route("edited", "cart", regex), route("edited", "cart", "port: 7000"),
		route("edited", "cart, other.example.com", regex), route("edited", "alias", regex), route("edited", "web.shop", regex),
		route("edited", "cart", "sourceNamespace: bank"), route("edited", "'*.svc.cluster.local'", regex), route("part", "", regex),
	}
	for _, other := range others {
		var texts []string
		for _, version := range versions {
			texts = append(texts, mesh+other+version)
		}
		snapshots := meshtest.Load(t, texts...)
		for i, base := range snapshots {
			next := (i + 1) % len(versions)
			checkChange(t, other+versions[i]+"to"+versions[next], base, snapshots[next])
			checkChange(t, other+"adding"+versions[i], snapshots[0], base)
			checkChange(t, other+"removing"+versions[i], base, snapshots[0])
		}
	}
}

// checkChange compares Change with Compute. It reports whether Change computed only some namespaces.
func checkChange(t *testing.T, name string, base, head *snapshot.Snapshot) (few bool) {
	t.Helper()
	return checkChangeWith(t, name, base, head, audit.Options{Details: true, Messages: true, Watch: []string{"LDS-9"}})
}

func checkChangeWith(t *testing.T, name string, base, head *snapshot.Snapshot, o audit.Options) (few bool) {
	t.Helper()
	before, err := audit.Compute(base, o)
	if err != nil {
		t.Fatal(err)
	}
	_, few = before.Touches(head)
	after, err := before.Change(head, nil)
	if err != nil {
		t.Fatal(err)
	}
	recomputed, err := audit.Compute(head, o)
	if err != nil {
		t.Fatal(err)
	}
	got, want := after.Audit, recomputed.Audit
	for _, s := range want.Scopes {
		if !slices.Equal(after.TurnedAwayIn(s.ID), recomputed.TurnedAwayIn(s.ID)) {
			t.Errorf("%s: %s has other exclusions", name, s.Text)
		}
	}
	orderReasons(got)
	orderReasons(want)
	// Listeners can have the tracing tags of another workload.
	sameMessage := gocmp.Comparer(func(x, y proto.Message) bool {
		_, isListener := x.(*listenerv3.Listener)
		return isListener || proto.Equal(x, y)
	})
	if diff := gocmp.Diff(want, got, gocmp.AllowUnexported(result.Ref{}), sameMessage, skipEqual); diff != "" {
		t.Errorf("%s (-computed +changed):\n%.3000s", name, diff)
	}
	return few
}

// skipEqual keeps gocmp out of the values that reflect.DeepEqual, which is much faster, finds equal.
var skipEqual = gocmp.FilterPath(func(path gocmp.Path) bool {
	x, y := path.Last().Values()
	return x.IsValid() && y.IsValid() && x.CanInterface() && reflect.DeepEqual(x.Interface(), y.Interface())
}, gocmp.Ignore())

// orderReasons numbers the reasons that resources name by their text.
func orderReasons(a *result.Audit) {
	seen := map[*result.Resource]bool{}
	var all []*result.Resource
	collect := func(r *result.Resources) {
		for _, t := range result.Types {
			for _, r := range *r.Of(t) {
				if !seen[r] {
					seen[r] = true
					all = append(all, r)
				}
			}
		}
	}
	for i := range a.Scopes {
		collect(&a.Scopes[i].Resources)
	}
	for i := range a.Groups {
		collect(&a.Groups[i].Resources)
	}
	texts := map[string]result.Reason{}
	text := make([]string, len(a.Reasons))
	for id, reason := range a.Reasons {
		text[id] = fmt.Sprintf("%+v", reason)
	}
	for _, r := range all {
		for _, id := range r.Because {
			texts[text[id]] = a.Reasons[id]
		}
	}
	var order []string
	for t := range texts {
		order = append(order, t)
	}
	slices.SortFunc(order, cmp.Compare[string])
	reasons := make([]result.Reason, len(order))
	ids := map[string]result.ReasonID{}
	for i, t := range order {
		ids[t], reasons[i] = result.ReasonID(i), texts[t]
	}
	for _, r := range all {
		because := make([]result.ReasonID, len(r.Because))
		for i, id := range r.Because {
			because[i] = ids[text[id]]
		}
		r.Because = because
	}
	a.Reasons = reasons
}

func TestOmittedDigestsChangeNoComparison(t *testing.T) {
	files, err := filepath.Glob("../../../testdata/oracle/1.31/*.yaml.gz")
	if err != nil || len(files) == 0 {
		t.Fatalf("%d meshes, %v", len(files), err)
	}
	base, omitted := readSnapshot(t, files[0]), 0
	for what, head := range changes(base) {
		var diffs [2]*result.Diff
		for i, hint := range []*snapshot.Snapshot{nil, head} {
			before, err := audit.Compute(base, audit.Options{Details: true, Head: hint})
			if err != nil {
				t.Fatal(err)
			}
			after, err := before.Change(head, nil)
			if err != nil {
				t.Fatal(err)
			}
			if slices.ContainsFunc(before.Audit.Objects, func(o result.Object) bool { return o.Digest == "" }) {
				omitted++
			}
			diffs[i] = audit.Compare(before.Audit, after.Audit, "base", "head")
		}
		if len(diffs[0].Inputs) == 0 || !reflect.DeepEqual(diffs[0], diffs[1]) {
			t.Errorf("%s: got the inputs %v, want %v and an equal report", what, diffs[1].Inputs, diffs[0].Inputs)
		}
	}
	if omitted == 0 {
		t.Error("no digest was omitted")
	}
}
