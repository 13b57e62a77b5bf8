package change_test

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/change"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/load/overlay"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/reach"
)

var documentName = regexp.MustCompile(`kind: (\w+)\nmetadata: \{.*?(?:namespace: ([\w-]+), )?\bname: ([\w.-]+)`)

// documents returns the manifests of a generated mesh by "kind namespace/name".
func documents(text string) map[string]string {
	byName := map[string]string{}
	for document := range strings.SplitSeq(text, "---\n") {
		if m := documentName.FindStringSubmatch(document); m != nil {
			byName[m[1]+" "+m[2]+"/"+m[3]] = "---\n" + document
		}
	}
	return byName
}

// withControllers turns two Deployments of a random mesh into Rollouts. It adds a Canary and edits a serviceName at random.
func withControllers(random *meshtest.Random, rng *rand.Rand) string {
	oneOf := func(choices ...string) string { return choices[rng.IntN(len(choices))] }
	manifests := documents(random.String())
	text := random.String()
	for _, name := range []string{"Deployment shop/cart-v2", "Deployment front/ui"} {
		deployment := strings.TrimPrefix(manifests[name], "---\n")
		rollout := strings.NewReplacer("apps/v1", "argoproj.io/v1alpha1", "kind: Deployment", "kind: Rollout").Replace(deployment)
		text = strings.Replace(text, deployment, rollout, 1)
	}
	text = strings.Replace(text, "serviceName: db", "serviceName: "+oneOf("db", "db", "other"), 1)
	canary := "---\napiVersion: flagger.app/v1beta1\nkind: Canary\nmetadata: {namespace: shop, name: stock}\n" +
		"spec: {targetRef: {kind: Deployment, name: stock}, service: {port: " + oneOf("80", "80", "81") + "}}\n"
	return text + meshtest.Workload{Name: "shop/stock", Account: oneOf("stock", "web")}.String() + oneOf(canary, canary, canary, "")
}

// largeChange returns a random mesh before and after 2 to 28 resources are edited.
func largeChange(seed uint64) (base, head string) {
	random := randomMesh(seed)
	rng := rand.New(rand.NewPCG(seed, 2))
	base = withControllers(random, rng)
	before := documents(base)
	for {
		random = random.Edit()
		head = withControllers(random, rng)
		after, edited := documents(head), 0
		names := maps.Clone(before)
		maps.Copy(names, after)
		for name := range names {
			if before[name] != after[name] {
				edited++
			}
		}
		if edited >= 2+int(seed*7%22) { // an edit changes up to three resources
			return base, head
		}
	}
}

// unrelatedServices returns 501 Services. With more than 500, the search omits the namespaces that no request involves.
func unrelatedServices() string {
	text := meshtest.Namespaces("other")
	for i := range 501 {
		service := meshtest.Object("Service", fmt.Sprint("other/s", i), "ports: [{name: http, port: 80}]")
		text += meshtest.Annotated(service, `networking.istio.io/exportTo: "."`)
	}
	return text
}

// blamedChange is the report for a change, with the means to revert its inputs in the manifests.
type blamedChange struct {
	*result.Diff
	t          *testing.T
	sides      []revision
	base, head *dataplane.Network
	reverted   map[string]*dataplane.Network
}

func diffWithCauses(t *testing.T, base, head string) *blamedChange {
	t.Helper()
	sides := audited(t, audit.Selection{}, base, head)
	d, err := change.Diff(t.Context(), sides[0].Side, sides[1].Side, change.Options{})
	if err != nil {
		t.Fatal(err)
	}
	c := &blamedChange{d, t, sides, dataplane.New(sides[0].Mesh), dataplane.New(sides[1].Mesh), map[string]*dataplane.Network{}}
	c.base.AdoptNamespaces(c.head)
	c.head.AdoptNamespaces(c.base)
	return c
}

func (c *blamedChange) namesOf(ids []string) (names []string) {
	for i := range c.Inputs {
		if ref := c.Inputs[i].Ref(); slices.Contains(ids, c.Inputs[i].ID) {
			kind, _, _ := strings.Cut(ref.Kind, ".")
			names = append(names, kind+" "+ref.Namespace+"/"+ref.Name)
		}
	}
	slices.Sort(names)
	return names
}

// without loads the complete head mesh with some manifests as they are in the base.
func (c *blamedChange) without(names ...string) *dataplane.Network {
	key := strings.Join(names, ",")
	if c.reverted[key] == nil {
		snaps := c.loadReverted(names)
		c.reverted[key] = dataplane.New(mesh.New(snaps[1]))
		c.reverted[key].AdoptNamespaces(c.base)
	}
	return c.reverted[key]
}

// loadReverted returns the base, and the head with some manifests as they are in the base.
func (c *blamedChange) loadReverted(names []string) []*snapshot.Snapshot {
	before, after := documents(c.sides[0].text), documents(c.sides[1].text)
	for _, name := range names {
		after[name] = before[name]
	}
	return meshtest.Load(c.t, c.sides[0].text, strings.Join(slices.Sorted(maps.Values(after)), ""))
}

// digestsOf omits EndpointSlices, which overlay.Take synthesizes again.
func (c *blamedChange) digestsOf(s *snapshot.Snapshot) map[string]bool {
	objects, err := s.Objects(false)
	if err != nil {
		c.t.Fatal(err)
	}
	digests := map[string]bool{}
	for _, o := range objects {
		if o.Kind != "EndpointSlice" {
			digests[fmt.Sprint(o.Kind, " ", o.Namespace, "/", o.Name, " ", o.Digest)] = true
		}
	}
	return digests
}

// checkInputs requires that reverting all inputs restores the base, both in the manifests and in the mesh.
func (c *blamedChange) checkInputs(seed uint64) {
	var ids []string
	keys := map[snapshot.Key]bool{}
	for i := range c.Inputs {
		ids = append(ids, c.Inputs[i].ID)
		keys[inventory.KeyOf(c.Inputs[i].Ref())] = true
	}
	base, head := c.sides[0].Mesh.Snapshot, c.sides[1].Mesh.Snapshot
	for place, pair := range map[string][]*snapshot.Snapshot{
		"manifests": c.loadReverted(c.namesOf(ids)), "mesh": {base, overlay.Take(head, base, keys)},
	} {
		want, got := c.digestsOf(pair[0]), c.digestsOf(pair[1])
		wantSubset(c.t, fmt.Sprintf("seed %d: not restored in the %s", seed, place), want, got)
		wantSubset(c.t, fmt.Sprintf("seed %d: not removed from the %s", seed, place), got, want)
	}
}

// lostRequests returns each request of a finding, from each of its clients for which it fails more often.
func (c *blamedChange) lostRequests(call *result.CallChange) (lost []dataplane.Request) {
	for _, client := range c.ClientsByGroup()[call.ClientGroup].Clients {
		source := dataplane.Source{Address: calls.Caller, External: call.From.Kind == result.Router}
		if client != result.PodsWithoutProxy {
			source.Namespace, source.Workload, _ = strings.Cut(client, "/")
		}
		if !source.External && source.Workload != "" {
			source.Address = netip.Addr{}
		}
		for _, sample := range call.Requests {
			r := dataplane.Request{
				Source: source, Scheme: dataplane.Scheme(sample.Protocol), Host: strings.Replace(sample.Host, "*", "unknown", 1),
				Port: sample.Port, Method: sample.Method, Path: sample.Path, Header: http.Header{},
			}
			for name, value := range sample.Headers {
				r.Header.Set(name, value)
			}
			if c.base.Pod(source) != nil && c.head.Pod(source) != nil && c.fails(c.head, r) {
				lost = append(lost, r)
			}
		}
	}
	return lost
}

// growth returns by how much the shares of a request that fail and that are unknown exceed those of the base.
func (c *blamedChange) growth(network *dataplane.Network, r dataplane.Request) (failed, unknown float64) {
	var summaries []reach.Summary
	for _, n := range []*dataplane.Network{c.base, network} {
		paths, err := n.Trace(r)
		if err != nil {
			c.t.Fatalf("%+v: %v", r, err)
		}
		summaries = append(summaries, reach.Summarize(paths))
	}
	before, after := &summaries[0], &summaries[1]
	return after.Failed() - before.Failed(), after.Shares[dataplane.Unknown] - before.Shares[dataplane.Unknown]
}

func (c *blamedChange) fails(network *dataplane.Network, r dataplane.Request) bool {
	failed, _ := c.growth(network, r)
	return failed > reach.Epsilon
}

// problemWith checks that reverting the causes repairs every request, and that each cause matters to one of them.
func (c *blamedChange) problemWith(call *result.CallChange, lost []dataplane.Request) string {
	causes := c.namesOf(call.Causes)
	for _, r := range lost {
		if c.fails(c.without(causes...), r) {
			return fmt.Sprintf("reverting %v does not repair %+v", causes, r)
		}
	}
	for i, cause := range causes {
		others := slices.Delete(slices.Clone(causes), i, i+1)
		isEnough := func(r dataplane.Request) bool { return !c.fails(c.without(cause), r) }
		isNeeded := func(r dataplane.Request) bool {
			failed, unknown := c.growth(c.without(others...), r)
			return max(failed, unknown) > reach.Epsilon
		}
		if !slices.ContainsFunc(lost, isEnough) && (call.Together || !slices.ContainsFunc(lost, isNeeded)) {
			return fmt.Sprintf("%s is harmless among %v for %+v", cause, causes, lost[0])
		}
	}
	return ""
}

// TestCauses checks the causes of random changes against complete meshes in which the manifests are reverted.
func TestCauses(t *testing.T) {
	changes, failures, confirmed := cmp.Or(*edits, int(meshtest.Seeds(2, 22))), 0, 0
	for i := range uint64(changes) {
		seed := *firstSeed + i
		base, head := largeChange(seed)
		if i == 1 && meshtest.Thorough() {
			base += unrelatedServices()
			head += unrelatedServices()
		}
		c := diffWithCauses(t, base, head)
		c.checkInputs(seed)
		for j := range c.Calls {
			call := &c.Calls[j]
			if call.Fate != result.CallFails {
				continue
			}
			failures++
			if call.Unconfirmed || len(call.Causes) == 0 {
				t.Logf("seed %d: unconfirmed: %s from %s, %s: %v", seed, call.Host, call.From.Name, call.After.Text, c.namesOf(call.Causes))
				continue
			}
			confirmed++
			if lost := c.lostRequests(call); len(lost) > 0 { // otherwise, a rule inferred the failure
				if problem := c.problemWith(call, lost); problem != "" {
					t.Errorf("seed %d: %s: %s", seed, call.After.Text, problem)
				}
			}
		}
	}
	t.Logf("%d of %d failures in %d changes have confirmed causes", confirmed, failures, changes)
	if failures == 0 || confirmed*100 < failures*95 {
		t.Error("fewer than 95% are confirmed")
	}
}

// TestCausesIgnoreTheOrderOfClients renames a namespace, so that another client represents each group.
func TestCausesIgnoreTheOrderOfClients(t *testing.T) {
	for i := range meshtest.Seeds(1, 5) {
		base, head := largeChange(*firstSeed + i)
		var found [2]map[string]bool
		for j, name := range []string{"front", "tfront"} {
			c := diffWithCauses(t, strings.ReplaceAll(base, "front", name), strings.ReplaceAll(head, "front", name))
			found[j] = map[string]bool{}
			for _, call := range c.Calls {
				for _, cause := range c.namesOf(call.Causes) {
					if call.Fate == result.CallFails {
						found[j][strings.ReplaceAll(fmt.Sprintln(call.Host, call.After.Text, cause), name, "front")] = true
					}
				}
			}
		}
		wantSubset(t, fmt.Sprintf("seed %d: renaming removes a cause", *firstSeed+i), found[0], found[1])
		wantSubset(t, fmt.Sprintf("seed %d: renaming adds a cause", *firstSeed+i), found[1], found[0])
	}
}
