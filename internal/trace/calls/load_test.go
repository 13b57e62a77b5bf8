package calls

import (
	"math/rand/v2"
	"slices"
	"testing"

	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
)

// randomOverrides divides distinct domains between three virtual hosts and their overrides.
func randomOverrides(rng *rand.Rand, domains []string) (hosts []*routev3.VirtualHost, overrides map[int]*routev3.VirtualHost) {
	overrides = map[int]*routev3.VirtualHost{}
	rest := slices.Clone(domains)
	rng.Shuffle(len(rest), func(i, j int) { rest[i], rest[j] = rest[j], rest[i] })
	for i := range 3 {
		hosts = append(hosts, &routev3.VirtualHost{Domains: rest[3*i : 3*i+1]})
		if added := rng.IntN(3); added > 0 {
			overrides[i] = &routev3.VirtualHost{Domains: rest[3*i : 3*i+1+added]}
		}
	}
	return hosts, overrides
}

func TestOverridesSelectLikeTheCompleteConfiguration(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 1)) //nolint:gosec // tests must be repeatable
	domains := []string{"a", "C", "a.x", "b.x", "*.x", "*.a.x", "*x", "a.*", "a.b.*", "*"}
	analyzer := NewAnalyzer()
	for range 2000 {
		hosts, overrides := randomOverrides(rng, domains)
		complete := slices.Clone(hosts)
		for i, host := range overrides {
			complete[i] = host
		}
		got := analyzer.Load(Messages{
			Routes:    []*routev3.RouteConfiguration{{Name: "80", VirtualHosts: hosts}},
			Overrides: map[string]map[int]*routev3.VirtualHost{"80": overrides},
		}).tables["80"]
		want := New(Messages{Routes: []*routev3.RouteConfiguration{{Name: "80", VirtualHosts: complete}}}).tables["80"]
		for _, authority := range []string{"a", "c", "a.x", "z.x", "z.a.x", "a.y", "a.b.y", "a.b.x", "z"} {
			position := want.host(authority)
			if got.host(authority) != position || position >= 0 && got.at(position) != complete[position] {
				t.Fatalf("%s in %v: got virtual host %d, want %d", authority, complete, got.host(authority), position)
			}
		}
	}
}

func TestOverridesStayWithTheirProxy(t *testing.T) {
	routes := []*routev3.RouteConfiguration{{Name: "80", VirtualHosts: []*routev3.VirtualHost{{Domains: []string{"web.shop"}}}}}
	overrides := map[string]map[int]*routev3.VirtualHost{"80": {0: {Domains: []string{"web.shop", "web"}}}}
	analyzer := NewAnalyzer()
	local, other := analyzer.Load(Messages{Routes: routes, Overrides: overrides}), analyzer.Load(Messages{Routes: routes})
	for proxy, want := range map[*Proxy]int{local: 0, other: -1, local.WithoutOverrides(): -1} {
		if got := proxy.tables["80"].host("web"); got != want {
			t.Errorf("got virtual host %d for the short name, want %d", got, want)
		}
	}
	unrelated := analyzer.Load(Messages{Routes: []*routev3.RouteConfiguration{{Name: "80"}}})
	if local.SharedIdentity() != other.SharedIdentity() || local.SharedIdentity() == unrelated.SharedIdentity() {
		t.Error("SharedIdentity must depend on the routes, and not on the overrides")
	}
}
