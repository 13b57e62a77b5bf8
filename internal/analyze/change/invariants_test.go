package change_test

import (
	"cmp"
	"flag"
	"fmt"
	"maps"
	"net/http"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/change"
	"github.com/mesh-audit/mesh-audit/internal/analyze/explain"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	editlist "github.com/mesh-audit/mesh-audit/internal/resource/edits"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/reach"
)

var (
	edits     = flag.Int("edits", 0, "number of random changes for TestReference and TestPruning; the other invariants use a fraction")
	ambient   = flag.Bool("ambient", false, "use ambient mode in every random mesh")
	firstSeed = flag.Uint64("seed", 1, "seed of the first random mesh")
)

const editsPerMesh = 5

func editCount() int { return cmp.Or(*edits, int(meshtest.Seeds(20, 160))) }

// revision is a mesh, audited as the diff command does it.
type revision struct {
	change.Side
	text string
}

func audited(t *testing.T, selection audit.Selection, texts ...string) (revisions []revision) {
	t.Helper()
	var base *audit.Computation
	for i, snap := range meshtest.Load(t, texts...) {
		var computed *audit.Computation
		var err error
		if i == 0 {
			computed, err = audit.Compute(snap, audit.Options{Select: selection, Details: true, Messages: true})
			base = computed
		} else {
			computed, err = base.Change(snap, nil)
		}
		if err != nil {
			t.Fatal(err)
		}
		revisions = append(revisions, revision{change.SideOf(computed, ""), texts[i]})
	}
	return revisions
}

// randomMesh returns a mesh with ambient mode for every third seed.
func randomMesh(seed uint64) *meshtest.Random {
	if *ambient || seed%3 == 0 {
		return meshtest.NewRandomAmbient(seed)
	}
	return meshtest.NewRandom(seed)
}

// eachChange runs a test for a number of random changes. A failure prints both meshes.
func eachChange(t *testing.T, count int, test func(t *testing.T, base, head revision)) {
	t.Helper()
	for seed := *firstSeed; count > 0; seed, count = seed+1, count-editsPerMesh {
		random := randomMesh(seed)
		texts := []string{random.String()}
		for range editsPerMesh {
			texts = append(texts, random.Edit().String())
		}
		revisions := audited(t, audit.Selection{}, texts...)
		for i, head := range revisions[1:] {
			t.Run(fmt.Sprintf("%d.%d", seed, i), func(t *testing.T) {
				if test(t, revisions[0], head); t.Failed() {
					t.Logf("base:\n%s\nhead:\n%s", texts[0], head.text)
				}
			})
		}
	}
}

// loss is a client and a destination for which some request fails more often.
type loss struct {
	client, host string
	port         int
}

// search holds the unclassified differences, with the groups of clients expanded.
type search struct {
	requests      map[string]bool
	losses, gains map[loss]bool
}

func searchDifferences(t *testing.T, base, head revision, o reach.Options) search {
	t.Helper()
	s := search{map[string]bool{}, map[loss]bool{}, map[loss]bool{}}
	o.Edits = editlist.Between(base.Revision, head.Revision)
	c := reach.Compare(dataplane.FromAudit(base.Mesh, base.Audit), dataplane.FromAudit(head.Mesh, head.Audit), o)
	err := c.Differences(t.Context(), func(d *reach.Difference) {
		r := &d.Request
		for id := range d.Clients.All {
			source := c.Clients[id].Sources[reach.Head]
			pair := loss{source.Namespace + "/" + result.InCluster(source.Workload, source.Cluster) + source.Principal, r.Host, r.Port}
			if r.Host == d.Destination.Request.Host {
				pair.host = d.Destination.Name()
			}
			s.requests[fmt.Sprintf("%v %s %s %s %v: %.3f %.3f", pair, r.Scheme, r.Method, r.Path, r.Header, d.Before.Shares, d.After.Shares)] = true
			if order := reach.CompareShares(d.After.Failed(), d.Before.Failed()); order > 0 {
				s.losses[pair] = true
			} else if order < 0 {
				s.gains[pair] = true
			}
		}
	})
	if err != nil || len(c.Gaps) > 0 {
		t.Fatalf("incomplete search: %v %v", err, c.Gaps)
	}
	return s
}

func findings(t *testing.T, base, head revision, o change.Options) []result.CallChange {
	t.Helper()
	d := &result.Diff{}
	if _, err := change.Analyze(t.Context(), base.Side, head.Side, d, o); err != nil {
		t.Fatal(err)
	}
	return d.Calls
}

func wantSubset[K comparable](t *testing.T, problem string, subset, set map[K]bool) {
	t.Helper()
	for member := range subset {
		if !set[member] {
			t.Errorf("%s: %v", problem, member)
			return
		}
	}
}

// referenceRequests returns every combination of the generator's vocabulary.
func referenceRequests(t *testing.T) (requests []dataplane.Request) {
	t.Helper()
	add := func(r dataplane.Request) {
		if !r.Scheme.IsHTTP() {
			requests = append(requests, r)
			return
		}
		for _, r.Path = range meshtest.Paths {
			for _, r.Method = range meshtest.Methods {
				for _, r.Header = range meshtest.Headers {
					requests = append(requests, r)
				}
			}
		}
	}
	for _, text := range meshtest.MeshURLs {
		target, err := explain.ParseTarget(text)
		if err != nil {
			t.Fatal(err)
		}
		for _, client := range meshtest.Clients {
			namespace, name, _ := strings.Cut(client, "/")
			source := dataplane.Source{Namespace: namespace, Workload: name}
			add(dataplane.Request{Source: source, Scheme: dataplane.Scheme(target.Scheme), Host: target.Host, Port: target.Port})
		}
	}
	for _, host := range meshtest.GatewayHosts {
		source := dataplane.Source{Namespace: "edge", Workload: "ingress", External: true, Address: calls.Caller}
		add(dataplane.Request{Source: source, Scheme: dataplane.HTTP, Host: host, Port: 80})
	}
	return requests
}

// failureRates traces requests without the audit's configurations, and checks that shares add up to 1.
func failureRates(t *testing.T, m *mesh.Mesh, requests []dataplane.Request) []float64 {
	t.Helper()
	network, rates := dataplane.New(m), make([]float64, len(requests))
	for i, r := range requests {
		paths, err := network.Trace(r)
		total := 0.0
		for _, p := range paths {
			if total += p.Share; p.Outcome.Failed() {
				rates[i] += p.Share
			}
		}
		if err != nil || reach.CompareShares(total, 1) != 0 {
			t.Fatalf("%+v: shares add up to %v, error %v", r, total, err)
		}
	}
	return rates
}

// TestReference compares the search with brute force: every client and destination that loses a
// request must be found and reported. It also replays each reported request with explain, which
// test uses as well, so that there are no false alarms.
func TestReference(t *testing.T) {
	requests, breaking, replayed := referenceRequests(t), 0, 0
	var before []float64
	var current *mesh.Mesh
	eachChange(t, editCount(), func(t *testing.T, base, head revision) {
		if base.Mesh != current {
			current, before = base.Mesh, failureRates(t, base.Mesh, requests)
		}
		lost := map[loss]dataplane.Request{}
		for i, rate := range failureRates(t, head.Mesh, requests) {
			if r := requests[i]; reach.CompareShares(rate, before[i]) > 0 {
				lost[loss{r.Source.Namespace + "/" + r.Source.Workload, r.Host, r.Port}] = r
			}
		}
		reported := findings(t, base, head, change.Options{})
		replayed += replay(t, base, head, reported)
		if len(lost) > 0 {
			breaking++
			wantLosses(t, base, head, lost, searchDifferences(t, base, head, reach.Options{}).losses, reported)
		}
	})
	t.Logf("%d of %d changes break a request; %d findings were replayed", breaking, editCount(), replayed)
	if breaking < editCount()/5 {
		t.Error("the generator makes too few breaking changes")
	}
}

func wantLosses(t *testing.T, base, head revision, lost map[loss]dataplane.Request, found map[loss]bool, reported []result.CallChange) {
	t.Helper()
	for want, r := range lost {
		app, parent, _ := strings.Cut(want.host, ".")
		names := []string{want.host}
		if !strings.HasSuffix(want.host, ".cluster.local") { // it can be covered by a wildcard
			names = append(names, "*."+parent, "x."+parent, "*")
		}
		if !slices.ContainsFunc(names, func(name string) bool { return found[loss{want.client, name, want.port}] }) {
			t.Errorf("not found: %+v", r)
		}
		// istiod adds every VirtualService host to the routes of port 80. If the Service has that port in
		// neither mesh, the loss must be reported without failing the gate; see TestMissingServicePort.
		services := slices.Concat(base.Mesh.Views[0].ServicesByHost(want.host), head.Mesh.Views[0].ServicesByHost(want.host))
		mayServe := func(svc *mesh.Service) bool { return svc.Port(want.port) != nil || svc.Resolution == mesh.Alias }
		category := result.CallFails
		if len(services) > 0 && !slices.ContainsFunc(services, mayServe) {
			category = result.CallUncalled
		}
		isFailure := func(c result.CallChange) bool { // one finding covers unknown hosts on all ports
			return c.Fate == category && slices.Contains(names, c.Call.Host) && (c.Call.Port == want.port || c.Call.Host == "*")
		}
		if toItself := strings.HasPrefix(r.Source.Workload, app); !toItself && !slices.ContainsFunc(reported, isFailure) {
			t.Errorf("not reported: %+v", r)
		}
	}
}

// replay checks that explain agrees with both outcomes of each finding, and returns their number.
func replay(t *testing.T, base, head revision, reported []result.CallChange) (count int) {
	t.Helper()
	for side, m := range []*mesh.Mesh{base.Mesh, head.Mesh} {
		explainer, network := explain.NewCalls(m), dataplane.New(m)
		for _, c := range reported {
			want := []result.Outcome{c.Before, c.After}[side]
			if c.From.Workload == "" || !want.Judged { // explain needs a pod, and sees only one mesh
				continue
			}
			target := explain.Target{
				Scheme: c.Call.Protocol, Host: c.Call.Host, Port: c.Call.Port,
				Method: c.Call.Method, Path: c.Call.Path, Header: http.Header{},
			}
			for name, value := range c.Call.Headers {
				target.Header.Set(name, value)
			}
			pod := network.Pod(dataplane.Source{Namespace: c.From.Namespace, Pod: c.From.Name, Workload: c.From.Workload})
			answer, err := explainer.Explain(pod.Namespace, pod.Name, explain.Question{Target: target, NoFix: true})
			if err != nil {
				t.Fatal(err)
			}
			if got := answer.Outcome; got.Works != want.Works || got.Reason != want.Reason || got.Status != want.Status || got.Flag != want.Flag {
				t.Errorf("%+v from %s: explain has %+v, diff has %+v", c.Call, pod.Name, got, want)
			}
			count += side
		}
	}
	return count
}

// TestPruning checks that grouping clients and skipping equal fingerprints never changes the result.
func TestPruning(t *testing.T) {
	eachChange(t, editCount(), func(t *testing.T, base, head revision) {
		pruned, exhaustive := searchDifferences(t, base, head, reach.Options{}), searchDifferences(t, base, head, reach.Options{Exhaustive: true})
		wantSubset(t, "only the exhaustive search found", exhaustive.requests, pruned.requests)
		wantSubset(t, "only the pruned search found", pruned.requests, exhaustive.requests)
	})
}

// TestSymmetry checks that swapping the meshes swaps losses and gains, and that equal meshes have neither.
func TestSymmetry(t *testing.T) {
	eachChange(t, editCount()/4, func(t *testing.T, base, head revision) {
		forward, backward := searchDifferences(t, base, head, reach.Options{}), searchDifferences(t, head, base, reach.Options{})
		if !maps.Equal(forward.losses, backward.gains) || !maps.Equal(forward.gains, backward.losses) {
			t.Errorf("forward: %v %v\nbackward: %v %v", forward.losses, forward.gains, backward.losses, backward.gains)
		}
		wantSubset(t, "a mesh differs from itself", searchDifferences(t, head, head, reach.Options{Exhaustive: true}).requests, nil)
	})
}

func failures(reported []result.CallChange) map[loss]bool {
	hosts := map[loss]bool{}
	for _, c := range reported {
		if c.Fate == result.CallFails {
			hosts[loss{host: c.Call.Host}] = true
		}
	}
	return hosts
}

// TestIndependence checks that harmless edits to the same routes, clusters and policies hide no failure.
func TestIndependence(t *testing.T) {
	harmless := meshtest.Object("DestinationRule", "shop/pay", "host: pay", "trafficPolicy: {loadBalancer: {simple: RANDOM}}") +
		meshtest.Object("AuthorizationPolicy", "shop/audit", "action: AUDIT", "rules: [{}]")
	eachChange(t, editCount()/4, func(t *testing.T, base, head revision) {
		edited := audited(t, audit.Selection{}, base.text, strings.ReplaceAll(head.text, "route: [", "timeout: 9s, route: [")+harmless)
		alone, together := findings(t, base, head, change.Options{}), findings(t, edited[0], edited[1], change.Options{})
		wantSubset(t, "a harmless edit hides", failures(alone), failures(together))
	})
}

// TestFiltering checks that selecting a namespace keeps every loss of its clients.
func TestFiltering(t *testing.T) {
	front := audit.Selection{Namespace: "front"}
	eachChange(t, editCount()/4, func(t *testing.T, base, head revision) {
		all, want := failures(findings(t, base, head, change.Options{})), map[loss]bool{}
		for l := range searchDifferences(t, base, head, reach.Options{}).losses {
			if strings.HasPrefix(l.client, "front/") && all[loss{host: l.host}] {
				want[loss{host: l.host}] = true
			}
		}
		selected := audited(t, front, base.text, head.text)
		wantSubset(t, "the filter hides", want, failures(findings(t, selected[0], selected[1], change.Options{Select: front})))
	})
}

// TestDeterminism checks that the order of the input and the number of CPUs do not change the report.
func TestDeterminism(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(0))
	for seed := range uint64(editCount() / 8) {
		base := randomMesh(*firstSeed + seed)
		head := base.Edit()
		var reports [2][]result.CallChange
		for i, cpus := range []int{1, 4} {
			runtime.GOMAXPROCS(cpus)
			revisions := audited(t, audit.Selection{}, base.Shuffled(), head.Shuffled())
			reports[i] = findings(t, revisions[0], revisions[1], change.Options{})
		}
		if !reflect.DeepEqual(reports[0], reports[1]) {
			t.Errorf("seed %d:\n%+v\n%+v", *firstSeed+seed, reports[0], reports[1])
		}
	}
}
