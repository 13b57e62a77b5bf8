package suggest

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/reach"
)

// callGraph is a mesh whose history is known. Ages are in days, and 0 is today.
type callGraph struct {
	workloads []string       // as namespace/name; each has a Service
	created   map[string]int // by workload
	scraped   map[string]bool
	began     map[[2]string]int // by client and server
}

const oldest = 34

func newCallGraph(seed uint64) *callGraph {
	random := rand.New(rand.NewPCG(seed, 0))
	g := &callGraph{created: map[string]int{}, scraped: map[string]bool{}, began: map[[2]string]int{}}
	unscraped := random.IntN(4)
	for n, namespace := range []string{"shop", "api", "edge", "data"} {
		for i := range 5 {
			name := fmt.Sprintf("%s/w%d", namespace, i)
			g.workloads = append(g.workloads, name)
			g.created[name] = []int{oldest, oldest, oldest, oldest, random.IntN(16)}[i]
			g.scraped[name] = n != unscraped && (i != 3 || random.IntN(2) == 0)
		}
	}
	for range 40 {
		client, server := g.workloads[random.IntN(20)], g.workloads[random.IntN(20)]
		if client != server {
			g.began[[2]string{client, server}] = min(g.created[client], []int{oldest, random.IntN(15)}[random.IntN(2)])
		}
	}
	return g
}

func (g *callGraph) manifests(daysAgo int) string {
	text := meshConfig("outboundTrafficPolicy: {mode: REGISTRY_ONLY}")
	for _, name := range g.workloads {
		text += service(name, httpPort)
		if g.created[name] >= daysAgo || !g.scraped[name] {
			text += deployment(name, 1, "")
		}
	}
	return text
}

func (g *callGraph) metrics(daysAgo int) string {
	m := meshtest.Metrics{DaysAgo: daysAgo}
	for _, client := range g.workloads {
		if g.scraped[client] {
			m.Scraped(client, g.created[client])
		}
		for _, server := range g.workloads {
			age, calls := g.began[[2]string{client, server}]
			if calls && g.scraped[client] {
				m.Call(client, server, age)
			}
			if calls && g.scraped[server] {
				m.Call(client, server, min(age, g.created[server]), "reporter=destination")
			}
		}
	}
	return m.String()
}

// failing traces every call in today's mesh with some Sidecars.
func (g *callGraph) failing(t *testing.T, r *Report) sets.Set[Call] {
	snap, o := prepare(t, g.manifests(0)+"---\n"+manifestsOf(t, r), "", Options{})
	computed, err := audit.Compute(snap, o.auditOptions())
	if err != nil {
		t.Fatal(err)
	}
	network, failed := networkOf(computed), sets.New[Call]()
	for pair := range g.began {
		request := dataplane.Request{Scheme: dataplane.HTTP, Host: meshtest.ServiceHost(pair[1]), Port: 8080, Path: "/"}
		request.Source.Namespace, request.Source.Workload, _ = strings.Cut(pair[0], "/")
		paths, err := network.Trace(request)
		if err != nil {
			t.Fatal(err)
		}
		if summary := reach.Summarize(paths); summary.Failed() > 0 {
			failed.Insert(Call{pair[0], request.Host})
		}
	}
	return failed
}

func TestBacktestEqualsEarlierSidecars(t *testing.T) {
	total := map[Level]int{}
	for seed := range meshtest.Seeds(3, 12) {
		g := newCallGraph(seed)
		var reports []*Report
		for _, level := range []Level{PerNamespace, PerWorkload} {
			reports = append(reports, run(t, g.manifests(0), g.metrics(0), Options{Per: level}))
		}
		for i, level := range []Level{PerNamespace, PerWorkload} {
			if failed := g.failing(t, reports[i]); len(failed) > 0 {
				t.Errorf("seed %d, per %s: today's Sidecars cut off %v", seed, level, failed)
			}
			want := g.failing(t, run(t, g.manifests(7), g.metrics(7), Options{Per: level}))
			total[level] += len(want)
			for _, r := range reports { // whichever level is proposed
				if got := r.Levels[i].Backtest.CutOff; len(got) != len(want) || !want.HasAll(got...) {
					t.Errorf("seed %d, per %s: the backtest has %v, but these calls fail: %v", seed, level, got, want)
				}
			}
			for pair, age := range g.began {
				isLocal := filepath.Dir(pair[0]) == filepath.Dir(pair[1])
				isSafe := age >= 7 || !g.scraped[pair[0]] || isLocal && level == PerNamespace
				if isSafe && want.Has(Call{pair[0], meshtest.ServiceHost(pair[1])}) {
					t.Errorf("seed %d, per %s: %v is cut off", seed, level, pair)
				}
			}
		}
	}
	if total[PerNamespace] == 0 || total[PerWorkload] == 0 {
		t.Errorf("the generated meshes have no risk to measure: %v", total)
	}
}

func TestBacktestLimits(t *testing.T) {
	metrics := func(age int) string {
		m := meshtest.Metrics{}
		m.Call("shop/web", "api/a", age)
		m.Call("shop/web", "ops/b", 2)
		m.Scraped("shop/named", age)
		m.Call("shop/named", "api/c", 2)
		return m.String()
	}
	mesh := baseMesh() + deployment("shop/named", 1, "env: [{name: URL, value: 'http://c.api:8080'}]")
	for _, observed := range []string{metrics(13), webToA} {
		if b := run(t, mesh, observed, Options{}).Levels[0].Backtest; b != nil {
			t.Errorf("got %+v without 14 days", b)
		}
	}
	for hosts, want := range map[string]string{"": "[{shop/web b.ops@}]", ", ops/b.ops@": "[]"} {
		existing := object("Sidecar", "shop/default", "egress: [{hosts: [./*, api/a.api@"+hosts+"]}]")
		b := run(t, mesh+existing, metrics(14), Options{}).Levels[0].Backtest
		if fmt.Sprint(b.CutOff) != expand(want) || len(b.CutOff)+len(b.DeclaredOnly) != 2 {
			t.Errorf("got %+v with%s", b, existing)
		}
	}
	r := run(t, mesh, metrics(14), Options{Per: PerWorkload, Namespace: "shop"})
	l := r.Levels[1]
	got := fmt.Sprint(l.Backtest.CutOff, l.Backtest.DeclaredOnly, l.HeldBack)
	if got != expand("[{shop/web b.ops@}] [{shop/named c.api@}] [shop/named shop/web]") {
		t.Errorf("got %s", got)
	}
	if got := summary(r); got != "default: ./* api/a.api@ api/c.api@ ops/b.ops@" {
		t.Errorf("workloads that gained a host get %s", got)
	}
}
