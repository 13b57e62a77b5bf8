package reach

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

// searchResult is everything that callers can observe of a comparison.
type searchResult struct {
	differences, releaseDependent []string
	gaps                          []Gap
	clients, destinations         int
}

// search runs a comparison. start returns its screening, which can be nil.
func search(t *testing.T, c *Comparison, start func() *screening) (r searchResult) {
	t.Helper()
	c.listDestinations(func(*Destination) bool { return true })
	if err := c.differences(t.Context(), start(), func(d *Difference) {
		r.differences = append(r.differences, fmt.Sprint(d.Request, d.Clients, d.Before.Shares, d.After.Shares, d.TestsMethod))
	}); err != nil {
		t.Fatal(err)
	}
	c.ReleaseDependent()
	for d := range maps.Keys(c.releases.destinations) {
		r.releaseDependent = append(r.releaseDependent, fmt.Sprint(d))
	}
	slices.Sort(r.releaseDependent)
	r.gaps, r.clients, r.destinations = c.Gaps, len(c.Clients), len(c.destinations)
	return r
}

func TestConcurrentScreeningChangesNoResult(t *testing.T) {
	service := meshtest.Namespaces("shop") + meshtest.Workload{Name: "shop/web"}.String() + meshtest.Workload{Name: "shop/cart"}.String() +
		meshtest.Object("Service", "shop/cart", "selector: {app: cart}", "ports: [{name: http, port: 80}]")
	allow := func(operation string) string {
		return service + meshtest.Object("AuthorizationPolicy", "shop/cart", "rules: [{to: [{operation: {"+operation+"}}]}]")
	}
	pairs := [][2]string{
		{allow("hosts: [cart.example.com]"), allow("hosts: [cart.example.com], methods: [GET]")}, // the search adds a destination
		{allow("paths: ['/a/..;v=1/b']"), allow("paths: ['/a/..;v=1/b'], notPorts: ['1']")},      // only the release of Envoy matters
	}
	for seed := range uint64(12) {
		m, ambient := meshtest.NewRandom(seed), meshtest.NewRandomAmbient(seed)
		pairs = append(pairs, [2]string{m.String(), m.Edit().String()}, [2]string{ambient.String(), ambient.Edit().String()})
	}
	var differences, gaps, releaseDependent int
	for i, pair := range pairs {
		snapshots := meshtest.Load(t, pair[0], pair[1])
		base, head := mesh.New(snapshots[0]), mesh.New(snapshots[1])
		networks := func() [2]*dataplane.Network { return [2]*dataplane.Network{dataplane.New(base), dataplane.New(head)} }
		options := Options{WatchReleases: true}
		if i%5 == 4 {
			options.Budget = 2 // causes gaps
		}
		run := func(start func(*Comparison) *screening) searchResult {
			own := networks()
			c := Compare(own[Base], own[Head], options)
			return search(t, c, func() *screening { return start(c) })
		}
		want := run(func(*Comparison) *screening { return nil })
		differences, gaps, releaseDependent = differences+len(want.differences), gaps+len(want.gaps), releaseDependent+len(want.releaseDependent)
		for _, helpersFinishFirst := range []bool{true, false} {
			got := run(func(c *Comparison) *screening {
				s := newScreening(c)
				for range 2 {
					done, copied := make(chan *Comparison, 1), networks()
					s.helpers = append(s.helpers, func() *Comparison { return <-done })
					if help := func() { done <- s.help(t.Context(), copied) }; helpersFinishFirst {
						help()
					} else {
						go help()
					}
				}
				return s
			})
			if !reflect.DeepEqual(got, want) {
				t.Errorf("pair %d, helpers finish first: %t: got %v, want %v", i, helpersFinishFirst, got, want)
			}
		}
	}
	if differences == 0 || gaps == 0 || releaseDependent == 0 {
		t.Errorf("got %d differences, %d gaps and %d destinations that depend on the release, want some of each",
			differences, gaps, releaseDependent)
	}
}
