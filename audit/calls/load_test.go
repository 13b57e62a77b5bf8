package calls

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
)

// A route table that extends the index of a similar one must select the same virtual hosts as one with its own index.
func TestSharedDomainIndex(t *testing.T) {
	t.Run("small tables keep their parent", func(t *testing.T) { checkSharedDomainIndex(t, 4) })
	t.Run("large tables replace it", func(t *testing.T) { checkSharedDomainIndex(t, 40) })
}

func checkSharedDomainIndex(t *testing.T, size int) {
	t.Helper()
	rng := rand.New(rand.NewPCG(1, 1)) //nolint:gosec // tests must be repeatable
	domains := []string{"a", "b", "C", "d", "e", "f", "g", "a.x", "b.x", "*.x", "a.*", "*"}
	randomHost := func() *routev3.VirtualHost {
		return &routev3.VirtualHost{Domains: []string{domains[rng.IntN(len(domains))], domains[rng.IntN(7)]}}
	}
	analyzer, inherited := NewAnalyzer(), 0
	hosts := []*routev3.VirtualHost{randomHost(), randomHost(), randomHost(), randomHost()}
	for len(hosts) < size {
		hosts = append(hosts, &routev3.VirtualHost{Domains: []string{"h" + strconv.Itoa(len(hosts))}})
	}
	for range 2000 {
		hosts = slices.Clone(hosts)
		hosts[rng.IntN(4)] = randomHost()
		if size > 4 { // an equal copy is not shared with the parent
			i := 4 + rng.IntN(size-4)
			hosts[i] = &routev3.VirtualHost{Domains: hosts[i].GetDomains()}
		}
		m := Messages{Routes: []*routev3.RouteConfiguration{{Name: "80", VirtualHosts: hosts}}}
		shared, own := analyzer.Load(m).tables["80"], New(m).tables["80"]
		for _, authority := range append([]string{"z.x", "a.y", "z", "h4", "h39"}, domains...) {
			if got, want := shared.host(authority), own.host(authority); got != want {
				t.Fatalf("%s in %v: got virtual host %d, want %d", authority, hosts, got, want)
			}
		}
		if shared.parent != nil {
			inherited++
		}
	}
	if inherited < 100 {
		t.Errorf("only %d tables shared an index", inherited)
	}
}
