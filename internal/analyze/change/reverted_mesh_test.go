package change

import (
	"slices"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

func TestMeshIsBuiltOnlyForProbesWithoutAResult(t *testing.T) {
	var built []string
	reverts := map[*dataplane.Network][]string{}
	revert := lazyReverts(func(reverted []string) *dataplane.Network {
		built = append(built, strings.Join(reverted, "+"))
		network := &dataplane.Network{}
		reverts[network] = reverted
		return network
	})
	needs := func(id string) func(*revertedMesh) bool {
		return oncePerMesh(func(n *dataplane.Network) bool { return slices.Contains(reverts[n], id) })
	}
	first, second := needs("i1"), needs("i2")
	both := revert([]string{"i1", "i2"})
	got := []bool{
		first(both), second(both),
		first(revert([]string{"i1"})),
		first(revert([]string{"i1", "i2"})), second(revert([]string{"i1", "i2"})),
		second(revert([]string{"i1"})),
	}
	if want := []bool{true, true, true, true, true, false}; !slices.Equal(got, want) {
		t.Errorf("results: %v, want %v", got, want)
	}
	if want := []string{"i1+i2", "i1", "i1"}; !slices.Equal(built, want) {
		t.Errorf("built meshes: %v, want %v", built, want)
	}
}

func TestOnlyAnEqualPhaseReusesCauses(t *testing.T) {
	cart := heldKey{finding: findingKey{subject: subject{host: "cart"}, category: broken}, suspects: "i1,i2"}
	web := findingKey{subject: subject{host: "web"}, category: unused}
	otherSuspects, running, assumed := cart, cart, cart
	otherSuspects.suspects = "i1,i3"
	running.hasRunningClient = true
	assumed.finding.isAssumed = true
	tested := &testedCauses{untested: sets.New(web), held: []heldKey{cart}}
	for name, c := range map[string]struct {
		tested   *testedCauses
		untested sets.Set[findingKey]
		held     []heldKey
		want     bool
	}{
		"equal":             {tested, sets.New(web), []heldKey{cart}, true},
		"no earlier search": {nil, sets.New(web), []heldKey{cart}, false},
		"fewer findings":    {tested, nil, []heldKey{cart}, false},
		"another verdict":   {tested, sets.New(web), []heldKey{cart, cart}, false},
		"other suspects":    {tested, sets.New(web), []heldKey{otherSuspects}, false},
		"a running client":  {tested, sets.New(web), []heldKey{running}, false},
		"assumed":           {&testedCauses{held: []heldKey{assumed}}, nil, []heldKey{assumed}, false},
	} {
		if got := c.tested.isRepeatedBy(c.untested, c.held); got != c.want {
			t.Errorf("%s: reused is %t, want %t", name, got, c.want)
		}
	}
}
