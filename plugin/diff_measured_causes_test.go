package plugin_test

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

const (
	meshConfigResource = "ConfigMap istio-system/istio"
	smallPool          = "trafficPolicy: {connectionPool: {tcp: {maxConnections: 5}}}"
)

var (
	cardsEntry    = entrySpec("cards.example", "{number: 80, name: http, protocol: HTTP}")
	privateCards  = storeEdit{"ServiceEntry billing/cards", cardsEntry + ", exportTo: [.]"}
	cardsPool     = storeEdit{"DestinationRule billing/cards", "host: cards.example, " + smallPool}
	idleTelemetry = storeEdit{"Telemetry store/unused", "selector: {matchLabels: {app: absent}}, tracing: [{randomSamplingPercentage: 5}]"}
	blockUnknown  = storeEdit{meshConfigResource, "outboundTrafficPolicy: {mode: REGISTRY_ONLY}"}

	pairedEdits = []storeEdit{
		privateCards, cardsPool, idleTelemetry, blockUnknown, narrowSidecar, newHost, outboundFilter, knownOutage, internalShare, publicOutage,
		{meshConfigResource, "defaultServiceExportTo: [.]"},
		{"Sidecar billing/default", "egress: [{hosts: ['*/*']}]"},
		{"PeerAuthentication billing/strict", ""},
		{"DestinationRule store/maps", "host: maps.example, subsets: [{name: eu}]"},
	}
)

// withEdits is like storeMesh.with, but also edits the mesh configuration.
func withEdits(m storeMesh, edits ...storeEdit) storeMesh {
	for _, e := range edits {
		if e.resource == meshConfigResource {
			m = m.with()
			m["tracing"] = strings.Replace(m["tracing"], "mesh: '{", "mesh: '{"+e.spec+", ", 1)
		} else {
			m = m.with(e)
		}
	}
	return m
}

func storeWithCards() storeMesh {
	return newStore().with(storeEdit{privateCards.resource, cardsEntry}, storeEdit{cardsPool.resource, "host: cards.example"})
}

func inputNames(d *result.Diff, ids []string) (names []string) {
	for _, in := range d.Inputs {
		if ref := in.Ref(); slices.Contains(ids, in.ID) {
			names = append(names, ref.Kind+" "+ref.Namespace+"/"+ref.Name)
		}
	}
	return names
}

// effectsOf returns the kinds of a change, with their resources. A move is a loss and a gain.
func effectsOf(c *result.Change) []string {
	resource := " " + c.Type + " " + c.Resource
	switch c.Kind {
	case result.Moved:
		return []string{"lost" + resource, "gained " + c.Type + " " + c.To}
	case result.ResizedOnly:
		return []string{"changed" + resource}
	default:
		return []string{string(c.Kind) + resource}
	}
}

// The reference is the comparison of one edit, which needs no attribution.
func TestEachCauseMakesItsChange(t *testing.T) {
	if ranInOwnProcess(t) {
		return
	}
	base := storeWithCards()
	pairs := [][2]storeEdit{
		{privateCards, cardsPool}, {privateCards, narrowSidecar}, {blockUnknown, narrowSidecar}, {idleTelemetry, knownOutage},
	}
	for seed := range meshtest.Seeds(12, 200) {
		order := rand.New(rand.NewPCG(seed, 0)).Perm(len(pairedEdits))
		if x, y := pairedEdits[order[0]], pairedEdits[order[1]]; x.resource != y.resource {
			pairs = append(pairs, [2]storeEdit{x, y})
		}
	}
	for _, pair := range pairs {
		t.Run(pair[0].resource+" and "+pair[1].resource, func(t *testing.T) {
			head := withEdits(base, pair[:]...)
			d := storeReport(t, base, head)
			effects := map[string]sets.Set[string]{}
			for i, e := range pair {
				alone, last := storeReport(t, base, withEdits(base, e)), storeReport(t, withEdits(base, pair[1-i]), head)
				effects[e.resource] = sets.New[string]()
				for _, c := range slices.Concat(alone.Changes, last.Changes) {
					effects[e.resource].Insert(effectsOf(&c)...)
				}
			}
			changesByInput := map[string]int{}
			for _, c := range d.Changes {
				if len(c.Inputs) == 0 || !c.Measured {
					t.Errorf("%v has no measured cause", effectsOf(&c))
				}
				for _, cause := range inputNames(d, c.Inputs) {
					changesByInput[cause]++
					if !effects[cause].HasAny(effectsOf(&c)...) {
						t.Errorf("%s does not cause %v", cause, effectsOf(&c))
					}
				}
			}
			for _, in := range d.Inputs {
				if name := inputNames(d, []string{in.ID})[0]; in.Changes != changesByInput[name] {
					t.Errorf("%s counts %d changes, but %d name it", name, in.Changes, changesByInput[name])
				}
			}
		})
	}
}

// causesByNamespace returns the causes of the loss of a host's cluster, by the namespace of the proxies.
func causesByNamespace(d *result.Diff, host string) map[string]string {
	causes := map[string]string{}
	for _, c := range d.Changes {
		if c.Kind != result.Lost || c.Type != "cds" || c.Service != host {
			continue
		}
		audience := d.Audiences[slices.IndexFunc(d.Audiences, func(a result.Audience) bool { return a.ID == c.Audience })]
		for _, g := range d.Groups {
			if slices.Contains(audience.Groups, g.ID) {
				causes[g.Namespace] = strings.Join(inputNames(d, c.Inputs), ", ")
			}
		}
	}
	return causes
}

// The larger mesh has too many groups to predict them all.
func TestEditsThatEachSuffice(t *testing.T) {
	for _, workloads := range []int{0, 40} {
		base := storeWithCards()
		for i := range workloads {
			base.addServer(fmt.Sprint("tools/app", i))
		}
		got := causesByNamespace(storeReport(t, base, base.with(privateCards, narrowSidecar, cardsPool)), "cards.example")
		want := map[string]string{
			"edge": privateCards.resource, "tools": privateCards.resource, "store": privateCards.resource + ", " + narrowSidecar.resource,
		}
		if fmt.Sprint(got) != fmt.Sprint(want) {
			t.Errorf("with %d more workloads, got %v, want %v", workloads, got, want)
		}
	}
}

func TestOnlyHarmlessEditsLeaveProxiesTheSame(t *testing.T) {
	base := newStore()
	mapsPool := storeEdit{"DestinationRule store/maps", "host: maps.example, " + smallPool}
	text := storeText(t, base, base.with(newHost, mapsPool, idleTelemetry), "--all")
	expectText(t, text, `Cause: ServiceEntry store/maps`,
		`Changes that (leave|apply).* Telemetry store/unused`, `!Changes that (leave|apply)[^:]* DestinationRule store/maps`)
}

func TestInferredCausesAreNotStated(t *testing.T) {
	base := newStore()
	withHosts := func(n int) storeMesh {
		head := base
		for i := range n {
			port := "{number: 443, name: tls, protocol: TLS}"
			head = head.with(storeEdit{fmt.Sprint("ServiceEntry store/api", i), entrySpec(fmt.Sprintf("api%d.example", i), port)})
		}
		return head
	}
	expectText(t, storeText(t, base, withHosts(7).with(outboundFilter), "--all"), `cause: EnvoyFilter store/outbound`)
	expectText(t, storeText(t, base, withHosts(8).with(outboundFilter), "--all"),
		`!cause: (probably )?EnvoyFilter`, `api3\.example impact: [^+~]* cause: ServiceEntry store/api3 added`)
	for _, format := range []string{"markdown", "html"} {
		expectText(t, storeText(t, base, withHosts(8).with(outboundFilter), "-o", format), `!(Cause:|from|probably) .?EnvoyFilter`)
	}
	expectText(t, storeText(t, base, withHosts(8).with(knownOutage), "--fail-on", "lost"), `from Service billing/taxes`)
	largeFilter := storeEdit{outboundFilter.resource, strings.Replace(outboundFilter.spec, "-- ", "-- "+strings.Repeat("x", 20_000), 1)}
	expectText(t, storeText(t, base, withHosts(8).with(largeFilter), "--fail-on", "lost"), `\) because of EnvoyFilter store/outbound`)
}

// With nine edits, a search confirms only the main cause of the largest growth. The cause in another namespace is inferred.
func TestInferredCausesOfGrowthAreNotCounted(t *testing.T) {
	filter := func(namespace string, bytes int) storeEdit {
		spec := strings.Replace(outboundFilter.spec, "-- ", "-- "+strings.Repeat("x", bytes), 1)
		return storeEdit{"EnvoyFilter " + namespace + "/outbound", spec}
	}
	base := newStore()
	head := base.with(filter("store", 40_000), filter("billing", 20_000))
	expectText(t, storeText(t, base, head, "--fail-on", "lost"), `because of EnvoyFilter store/outbound and 1 other change`)
	for i := range 7 {
		head = head.with(storeEdit{fmt.Sprint("Telemetry store/unused", i), idleTelemetry.spec})
	}
	expectText(t, storeText(t, base, head, "--fail-on", "lost"), `because of EnvoyFilter store/outbound\. `)
}

// Every proxy gains the cluster of a Service that is assumed for a new route. Reverting another edit leaves that cluster in place.
func TestClearedEditIsNoCause(t *testing.T) {
	route := func(namespace, routes string) string {
		return meshtest.Object("VirtualService", namespace+"/site", "hosts: ["+namespace+".example.com]", "gateways: [edge/public]",
			"http: ["+routes+"]")
	}
	const toWeb = "route: [{destination: {host: web}}]"
	const toSearch = "{match: [{uri: {prefix: /search}}], " +
		"route: [{destination: {host: search.catalog.svc.cluster.local, port: {number: 80}}}]}"
	mesh := []string{
		meshtest.Namespaces("edge", "shop", "blog"), meshtest.GatewayWorkload("edge/ingress"),
		meshtest.Object("Gateway", "edge/public", "selector: {app: ingress}",
			"servers: [{port: {number: 80, name: http, protocol: HTTP}, hosts: ['*']}]"),
	}
	for _, namespace := range []string{"shop", "blog"} {
		mesh = append(mesh, meshtest.Workload{Name: namespace + "/web"}.String(),
			meshtest.Object("Service", namespace+"/web", "selector: {app: web}", "ports: [{name: http, port: 80}]"))
	}
	base := writeMesh(t, slices.Concat(mesh, []string{route("shop", "{"+toWeb+"}"), route("blog", "{"+toWeb+"}")}))
	head := writeMesh(t, slices.Concat(mesh, []string{route("shop", toSearch+", {"+toWeb+"}"), route("blog", "{timeout: 5s, "+toWeb+"}")}))
	_, out, errs := run(t, "diff", base, head, "-o", "json")
	d := &result.Diff{}
	if err := json.Unmarshal([]byte(out), d); err != nil {
		t.Fatalf("%v: %s", err, errs)
	}
	assumed := slices.DeleteFunc(d.Changes, func(c result.Change) bool { return !c.Assumed })
	if len(assumed) == 0 {
		t.Fatal("no Service is assumed")
	}
	for _, c := range assumed {
		if causes := inputNames(d, c.Inputs); slices.Contains(causes, "VirtualService blog/site") {
			t.Errorf("%v has the causes %v", effectsOf(&c), causes)
		}
	}
}
