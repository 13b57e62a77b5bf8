package change

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/access"
	"github.com/mesh-audit/mesh-audit/internal/analyze/blame"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/edits"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/reach"
)

// Limits of the search for causes. Requests beyond them list their suspects.
const (
	smallMesh        = 500    // pods, Services and routes; a larger mesh is reduced to the namespaces of the requests
	stateObjects     = 25_000 // pods, Services and routes, summed over the intermediate meshes
	minStates        = 32
	maxStates        = 1000
	maxTestedClients = 32   // for each request
	maxProbes        = 2048 // for each category of findings
	// maxRetests limits the further clients on which a repair is tested, for each category. A bulk edit gives each its own suspects.
	maxRetests = 20_000
	// maxClientLookups limits the clients whose own suspects are listed, for each category.
	// Without it, the lists of causes would grow with the product of hosts and Sidecars.
	maxClientLookups = 20_000
)

// causeSearch configures the tests of causes. The zero value tests nothing.
type causeSearch struct {
	states    int         // the limit for intermediate meshes
	build     MeshBuilder // can be nil
	isDefault bool        // the limit can grow if the intermediate meshes are reduced
}

// sizeOf counts the pods, Services and routes of a mesh.
func sizeOf(m *mesh.Mesh) (size int) {
	for _, snap := range m.Snapshot.Clusters() {
		size += len(snap.Pods) + len(snap.Services) + len(snap.VirtualServices) + len(snap.Routing)
	}
	return size
}

// defaultSearch allows more intermediate meshes if they are cheap.
func defaultSearch(head *mesh.Mesh) causeSearch {
	return causeSearch{states: statesFor(sizeOf(head)), isDefault: true}
}

func statesFor(size int) int { return min(max(stateObjects/max(size, 1), minStates), maxStates) }

// budget returns the limit for intermediate meshes. A reduced mesh keeps all Istio resources and workloads, so those count too.
func (f *causeFinder) budget() int {
	if f.isSmall || !f.options.search.isDefault {
		return f.options.search.states
	}
	size := 0
	for _, cluster := range f.clients.Networks[reach.Head].Mesh.Snapshot.Around(f.retested).Clusters() {
		for _, table := range cluster.Tables() {
			for range table.All() {
				size++
			}
		}
	}
	return max(f.options.search.states, statesFor(size))
}

// blamed has the causes of a verdict.
type blamed struct {
	blame.Answer
	suspects []string // they include the causes
	shared   []string // the causes on the request's paths, as opposed to those of single clients
}

// causeFinder sets the causes of the verdicts of one comparison.
type causeFinder struct {
	*Analysis
	clients *reach.Comparison
	index   func() *suspectIndex

	held       []*heldVerdict
	namespaces map[string]bool // that the held verdicts involve
	retested   map[string]bool // the namespaces of the deferred probes
	probes     map[result.CallFate]int
	retests    map[result.CallFate]int
	lookups    map[result.CallFate]int
	samples    map[string][]*clientSample // by host
	isSmall    bool
	mayFail    bool // a verdict can fail the check, and the report then shows all causes
}

// heldVerdict waits for the tests of its probes.
type heldVerdict struct {
	*verdict
	probes   []blame.Probe[*revertedMesh]
	untested blame.Answer
}

func (a *Analysis) newCauseFinder(comparison *reach.Comparison) *causeFinder {
	return &causeFinder{
		Analysis: a, clients: comparison, namespaces: map[string]bool{},
		retested: map[string]bool{}, retests: map[result.CallFate]int{},
		isSmall: sizeOf(comparison.Networks[reach.Head].Mesh) <= smallMesh,
		probes:  map[result.CallFate]int{}, lookups: map[result.CallFate]int{}, samples: map[string][]*clientSample{},
		index: sync.OnceValue(func() *suspectIndex {
			return newSuspectIndex(slices.Concat(a.edits(), primaryWorkloads(a.diff())), comparison.Networks)
		}),
	}
}

// hold keeps a verdict until test is called, if its causes need a test. Otherwise, it sets them and returns false.
func (f *causeFinder) hold(v *verdict) bool {
	f.mayFail = f.mayFail || v.category != unused && v.category != rerouted && v.category != result.CallWorks
	switch inputs := f.diff().Inputs; len(inputs) {
	case 0:
		return false
	case 1:
		only := []string{inputs[0].ID}
		v.blamed = blamed{blame.Answer{Causes: only, Confirmed: true}, only, only}
		return false
	}
	paths, sample := f.index().onPaths(v), f.sampleOf(v)
	v.blamed = blamed{suspects: distinct(slices.Concat(paths.ids, sample.suspects)), shared: paths.ids}
	isUnambiguous := sample.fewest+len(paths.ids) == 1 && sample.most+len(paths.ids) == 1
	searched, deferred := sample.tested, sample.untested
	isRepair := v.category == fixed && v.lostProtection == ""
	if isRepair && !f.isSmall && !edits.NoShortcuts { // with 360 nodes, the other clients take 15% of the CPU time of a new Service's diff
		searched = searched[:sample.lists]
	}
	canRetest := f.retests[v.category] < maxRetests
	isAffordable := f.probes[v.category] < maxProbes
	if !isAffordable && canRetest && len(deferred) > 0 { // a search for one client probably finds the repair for all
		deferred = slices.Concat(searched[1:], deferred)
		searched = searched[:1]
		isAffordable = true
	}
	if v.category == unused {
		isAffordable = isAffordable && (f.isSmall || len(sample.untested) == 0 && len(sample.tested) == 1)
	}
	// A single suspect is tested only where that is cheap, or where a wrong cause would mislead most.
	needsTest := !isUnambiguous || v.category == broken || f.isSmall && v.category != unused
	var repaired func(*reach.Client, *dataplane.Network) bool
	if f.options.search.states > 0 && isAffordable && needsTest && sample.isComplete {
		repaired = repairTest(v, f.clients.Networks[reach.Base])
	}
	untested := blame.Answer{Causes: v.blamed.suspects, PerClient: sample.differs, Confirmed: isUnambiguous && sample.isComplete}
	if repaired == nil {
		v.blamed.Answer = untested
		return false
	}
	v.Clients = slices.Clone(v.Clients)
	held := &heldVerdict{verdict: v, untested: untested}
	for _, client := range searched {
		held.probes = append(held.probes, f.probeFor(client, paths.ids, repaired))
		addAll(f.namespaces, namespacesOf(client))
	}
	for _, client := range deferred {
		probe := f.probeFor(client, paths.ids, repaired)
		probe.Deferred = true
		if canRetest {
			addAll(f.retested, namespacesOf(client))
		} else {
			probe.Repaired = nil
		}
		held.probes = append(held.probes, probe)
	}
	f.held = append(f.held, held)
	f.probes[v.category] += len(searched)
	f.retests[v.category] += len(deferred)
	addAll(f.namespaces, paths.namespaces)
	return true
}

func (f *causeFinder) probeFor(
	client *reach.Client, shared []string, repaired func(*reach.Client, *dataplane.Network) bool,
) blame.Probe[*revertedMesh] {
	return blame.Probe[*revertedMesh]{
		Suspects: slices.Concat(shared, f.index().ofClient(client)),
		Repaired: oncePerMesh(func(network *dataplane.Network) bool { return repaired(client, network) }),
	}
}

func namespacesOf(client *reach.Client) []string {
	return []string{client.Sources[reach.Base].Namespace, client.Sources[reach.Head].Namespace}
}

// clientSample represents a set of clients. Package reach groups the clients with the same configuration on their paths,
// but different edits can have produced it: their own, or one that applies to their namespace.
type clientSample struct {
	clients      reach.Set
	tested       []*reach.Client
	lists        int             // so many of the tested clients come first, and each has another list of own suspects
	untested     []*reach.Client // one for each further list of own suspects
	suspects     []string        // of all clients
	fewest, most int             // own suspects of a client
	differs      bool            // the clients have different suspects
	isComplete   bool            // no client was skipped
}

// sampleOf reuses its result for the other requests to a host, so that a limit does not divide them into several findings.
func (f *causeFinder) sampleOf(v *verdict) *clientSample {
	host := hostOf(&v.Difference)
	if i := slices.IndexFunc(f.samples[host], func(s *clientSample) bool { return slices.Equal(s.clients, v.Clients) }); i >= 0 {
		return f.samples[host][i]
	}
	if f.lookups[v.category] >= maxClientLookups {
		s := f.newSample(reach.SetOf(v.Clients.First()))
		s.isComplete = !f.index().affectsClients || v.Clients.CountIn(v.Clients) == 1
		return s
	}
	f.lookups[v.category] += v.Clients.CountIn(v.Clients)
	s := f.newSample(slices.Clone(v.Clients))
	f.samples[host] = append(f.samples[host], s)
	return s
}

func (f *causeFinder) newSample(clients reach.Set) *clientSample {
	s := &clientSample{clients: clients, isComplete: true, fewest: len(f.diff().Inputs)}
	type kind struct{ suspects, namespace string }
	kinds, lists := map[kind]bool{}, map[string]bool{}
	var others []*reach.Client // with the suspects of an earlier client
	for id := range clients.All {
		client := f.clients.Clients[id]
		own := f.index().ofClient(client)
		k := kind{strings.Join(own, ","), client.Sources[reach.Head].Namespace}
		switch {
		case lists[k.suspects] && (f.isSmall || !kinds[k]):
			others = append(others, client)
		case lists[k.suspects]:
		case len(s.tested) < maxTestedClients:
			s.tested = append(s.tested, client)
		default:
			s.untested = append(s.untested, client)
		}
		kinds[k] = true
		lists[k.suspects] = true
		s.suspects = append(s.suspects, own...)
		s.fewest = min(s.fewest, len(own))
		s.most = max(s.most, len(own))
	}
	s.lists = len(s.tested)
	s.tested = append(s.tested, others[:min(len(others), maxTestedClients-len(s.tested))]...)
	s.suspects = distinct(s.suspects)
	s.differs = len(lists) > 1
	return s
}

// test sets the causes of the held verdicts, and returns them in their original order.
func (f *causeFinder) test(ctx context.Context) (verdicts []*verdict) {
	for _, h := range f.held {
		h.blamed.Answer = h.untested
		verdicts = append(verdicts, h.verdict)
	}
	f.held = slices.DeleteFunc(f.held, f.isHidden)
	if len(f.held) == 0 {
		return verdicts
	}
	slices.SortStableFunc(f.held, func(x, y *heldVerdict) int {
		return cmp.Compare(slices.Index(result.CallFates, x.category), slices.Index(result.CallFates, y.category))
	})
	var failures [][]blame.Probe[*revertedMesh]
	for _, h := range f.held {
		failures = append(failures, h.probes)
	}
	var ids []string
	for i := range f.diff().Inputs {
		ids = append(ids, f.diff().Inputs[i].ID)
	}
	renamed := f.index().renamesOf(f.diff().Inputs, f.clients)
	addAll(f.namespaces, f.index().roots)
	maps.Copy(f.retested, f.namespaces)
	revert := f.reverter(ids, f.namespaces)
	revertWidely := f.reverter(ids, f.retested)
	change := blame.Change[*revertedMesh]{
		Inputs: inSearchOrder(f.diff().Inputs), Implied: renamed,
		Revert:         func(reverted []string) *revertedMesh { return revert(renamed.complete(reverted)) },
		RevertDeferred: func(reverted []string) *revertedMesh { return revertWidely(renamed.complete(reverted)) },
	}
	for i, answer := range blame.Find(ctx, change, failures, f.budget()) {
		b := &f.held[i].blamed
		answer.Causes = slices.DeleteFunc(renamed.complete(answer.Causes), func(id string) bool { // a successor can serve another host
			return !slices.Contains(answer.Causes, id) && !slices.Contains(b.suspects, id)
		})
		answer.Together = answer.Together && !areOneOverride(f.diff().Inputs, answer.Causes)
		b.Answer = answer
		b.suspects = distinct(slices.Concat(b.suspects, answer.Causes))
		b.shared = slices.DeleteFunc(slices.Clone(b.shared), func(id string) bool { return !slices.Contains(answer.Causes, id) })
	}
	return verdicts
}

// isHidden reports whether the report will omit the causes of a verdict. It shows those of a denial as a change in access.
func (f *causeFinder) isHidden(h *heldVerdict) bool {
	return f.options.HidesPotentialFailures && !f.isSmall && !f.mayFail && h.category == unused &&
		!access.IsDenial(h.After.Worst.Outcome.Reason)
}

// inSearchOrder returns the IDs of inputs by kind and name. If a failure has several repairs, the order decides which is found,
// and that should not depend on the names of namespaces.
func inSearchOrder(inputs []result.Input) (ids []string) {
	byKindAndName := func(x, y result.Input) int {
		return cmp.Or(cmp.Compare(x.Ref().Kind, y.Ref().Kind), cmp.Compare(x.Ref().Name, y.Ref().Name))
	}
	ordered := slices.SortedStableFunc(slices.Values(inputs), byKindAndName)
	for i := range ordered {
		ids = append(ids, ordered[i].ID)
	}
	return ids
}

// reverter returns the function that builds the head mesh of the comparison with some inputs reverted.
// A large mesh is reduced to some namespaces.
func (f *causeFinder) reverter(ids []string, namespaces map[string]bool) func(reverted []string) *revertedMesh {
	networks := f.clients.Networks
	reduced := sync.OnceValues(func() (base, head *snapshot.Snapshot) {
		base, head = networks[reach.Base].Mesh.Snapshot, networks[reach.Head].Mesh.Snapshot
		if f.isSmall {
			return base, head
		}
		return base.Around(namespaces), head.Around(namespaces)
	})
	mix := mixAndRestart
	if networks[reach.Head] == f.networkBeforeRestart {
		mix = mixSnapshots
	}
	build := func(reverted []string) *mesh.Mesh {
		base, head := reduced()
		return mesh.New(mix(head, base, f.diff().Inputs, reverted))
	}
	if custom := f.options.search.build; custom != nil && f.clients == f.comparison {
		build = func(reverted []string) *mesh.Mesh {
			return custom(slices.DeleteFunc(slices.Clone(ids), func(id string) bool { return slices.Contains(reverted, id) }), namespaces)
		}
	}
	built := 0
	return lazyReverts(func(reverted []string) *dataplane.Network {
		built++
		f.options.progress("finding causes", built, 0)
		network := f.newNetwork(build(reverted), nil)
		for _, side := range networks {
			network.AdoptNamespaces(side)
		}
		return network
	})
}
