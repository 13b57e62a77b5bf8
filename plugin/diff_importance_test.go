package plugin_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/plugin"
)

// storeMesh has YAML documents by "KIND NAMESPACE/NAME".
type storeMesh map[string]string

// storeEdit replaces a resource. An empty spec deletes it.
type storeEdit struct{ resource, spec string }

func (m storeMesh) with(edits ...storeEdit) storeMesh {
	edited := maps.Clone(m)
	for _, e := range edits {
		kind, name, _ := strings.Cut(e.resource, " ")
		edited[e.resource] = meshtest.Object(kind, name, e.spec)
		if e.spec == "" {
			delete(edited, e.resource)
		}
	}
	return edited
}

func (m storeMesh) save(t *testing.T) string {
	t.Helper()
	var text strings.Builder
	for _, name := range slices.Sorted(maps.Keys(m)) {
		text.WriteString(m[name])
	}
	return saveText(t, "mesh.yaml", text.String())
}

// addServer adds a Service, and a workload that names some hosts in its environment.
func (m storeMesh) addServer(name string, dependencies ...string) {
	_, app, _ := strings.Cut(name, "/")
	var env []string
	for i, host := range dependencies {
		env = append(env, fmt.Sprintf(`{name: URL%d, value: "http://%s"}`, i, host))
	}
	workload := meshtest.Workload{Name: name, Ports: "{containerPort: 80}"}.String()
	m["Deployment "+name] = strings.Replace(workload, "image: app,", "image: app, env: ["+strings.Join(env, ", ")+"],", 1)
	m["Service "+name] = meshtest.Object("Service", name, "selector: {app: "+app+"}, ports: [{name: http, port: 80}]")
}

func splitRoute(host string, percent int) string {
	const format = "{destination: {host: %s, subset: %s}, weight: %d}"
	return "http: [{route: [" + fmt.Sprintf(format, host, "a", 100-percent) + ", " + fmt.Sprintf(format, host, "b", percent) + "]}]"
}

const (
	subsetA     = "{name: a, labels: {version: v1}}"
	bothSubsets = "subsets: [" + subsetA + ", {name: b, labels: {version: v1}}]"
	routeToSite = "hosts: [www.example], http: [{route: [{destination: {host: site}}]}], "
)

// newStore returns a mesh with public hosts, weighted routes, a trace collector, and Services with and without known clients.
func newStore() storeMesh {
	m := storeMesh{
		"namespaces": meshtest.Namespaces("billing", "edge", "store", "tools"),
		"gateway":    meshtest.GatewayWorkload("edge/door"),
		"tracing": meshtest.MeshConfig("defaultProviders: {tracing: [otel]}, " +
			"extensionProviders: [{name: otel, opentelemetry: {service: otel.tools.svc.cluster.local, port: 80}}]"),
	}
	m.addServer("store/site", "basket.store", "invoices.billing", "refunds.billing", "taxes.billing")
	for _, name := range []string{
		"store/ads", "store/basket", "store/media", "billing/archive", "billing/invoices", "billing/refunds", "billing/taxes", "tools/otel",
	} {
		m.addServer(name)
	}
	return m.with(
		storeEdit{"PeerAuthentication billing/strict", "mtls: {mode: STRICT}"},
		storeEdit{"Gateway edge/door", "selector: {app: door}, servers: [{port: {number: 80, name: http, protocol: HTTP}, hosts: ['*']}]"},
		storeEdit{"VirtualService store/www", routeToSite + "gateways: [edge/door]"},
		storeEdit{"VirtualService store/media", "hosts: [media.example], gateways: [edge/door], " + splitRoute("media", 20)},
		storeEdit{"DestinationRule store/media", "host: media, " + bothSubsets},
		storeEdit{"VirtualService store/basket", "hosts: [basket], " + splitRoute("basket", 10)},
		storeEdit{"DestinationRule store/basket", "host: basket, " + bothSubsets},
	)
}

func luaFilter(context string) string {
	return "configPatches: [{applyTo: HTTP_FILTER, match: {context: " + context + ", listener: {filterChain: {filter: " +
		"{name: envoy.filters.network.http_connection_manager}}}}, patch: {operation: INSERT_FIRST, value: {name: lua, typed_config: " +
		"{'@type': type.googleapis.com/envoy.extensions.filters.http.lua.v3.Lua, inlineCode: '-- " + strings.Repeat("x", 6000) + "'}}}}]"
}

func entrySpec(host, port string) string {
	return "hosts: [" + host + "], resolution: DNS, ports: [" + port + "]"
}

var (
	publicOutage    = storeEdit{"VirtualService store/www", routeToSite + "gateways: [edge/gone]"}
	publicShare     = storeEdit{"DestinationRule store/media", "host: media, subsets: [" + subsetA + "]"}
	internalShare   = storeEdit{"DestinationRule store/basket", "host: basket, subsets: [" + subsetA + "]"}
	knownOutage     = storeEdit{"Service billing/taxes", ""}
	unknownOutage   = storeEdit{"Service billing/archive", ""}
	telemetryOutage = storeEdit{"Service tools/otel", ""}
	narrowSidecar   = storeEdit{"Sidecar store/default", "egress: [{hosts: [./*, tools/*]}]"}
	newHost         = storeEdit{"ServiceEntry store/maps", entrySpec("maps.example", "{number: 443, name: tls, protocol: TLS}")}
	outboundFilter  = storeEdit{"EnvoyFilter store/outbound", luaFilter("SIDECAR_OUTBOUND")}

	storeEdits = []storeEdit{
		publicOutage, publicShare, internalShare, knownOutage, unknownOutage, telemetryOutage, narrowSidecar, newHost, outboundFilter,
		{"EnvoyFilter billing/inbound", luaFilter("SIDECAR_INBOUND")},
		{"ServiceEntry store/news", entrySpec("news.example", "{number: 80, name: http, protocol: HTTP}")},
		{"DestinationRule billing/plaintext", "host: refunds, trafficPolicy: {tls: {mode: DISABLE}}"},
		{"DestinationRule store/pool", "host: ads, trafficPolicy: {connectionPool: {tcp: {maxConnections: 5}}}"},
		{"AuthorizationPolicy billing/closed", "selector: {matchLabels: {app: invoices}}"},
	}
)

const storeConditions = "lost,bytes>10%"

// storeText returns the default report, in one line.
func storeText(t *testing.T, base, head storeMesh, flags ...string) string {
	t.Helper()
	status, out, errs := run(t, append([]string{"diff", base.save(t), head.save(t)}, flags...)...)
	if status != plugin.ExitOK && status != plugin.ExitYes {
		t.Fatalf("exit code %d:\n%s%s", status, out, errs)
	}
	return strings.Join(strings.Fields(out), " ")
}

func storeReport(t *testing.T, base, head storeMesh) *result.Diff {
	t.Helper()
	_, out, errs := run(t, "diff", base.save(t), head.save(t), "--fail-on", storeConditions, "-o", "json")
	d := &result.Diff{}
	if err := json.Unmarshal([]byte(out), d); err != nil {
		t.Fatalf("%v\n%s", err, errs)
	}
	return d
}

func expectText(t *testing.T, text string, patterns ...string) {
	t.Helper()
	for _, pattern := range patterns {
		pattern, isUnwanted := strings.CutPrefix(pattern, "!")
		if regexp.MustCompile(pattern).MatchString(text) == isUnwanted {
			t.Errorf("want a match for %q: %t\n%s", pattern, !isUnwanted, text)
		}
	}
}

// failureRank follows docs/verdicts.md. A higher rank is worse.
func failureRank(c *result.CallChange) (rank int) {
	isTelemetry := c.Call.Host == "otel.tools.svc.cluster.local"
	isPublic := c.From.Kind == result.Router && !c.Call.ByProxy
	for _, holds := range []bool{isPublic || len(c.KnownClients) > 0, c.After.Share > 0.999, !isTelemetry} {
		rank *= 2
		if holds {
			rank++
		}
	}
	return rank
}

var firstHeadline = regexp.MustCompile(`^BREAKING: (?:requests|policies restrict access) to ([^/: ]+)`)

// checkFirstFinding requires that the report starts with the worst failure.
func checkFirstFinding(t *testing.T, text string, d *result.Diff) {
	t.Helper()
	headline := firstHeadline.FindStringSubmatch(text)
	highest, shown := -1, -1
	for i := range d.Calls {
		c := &d.Calls[i]
		if c.Fate != result.CallFails {
			continue
		}
		highest = max(highest, failureRank(c))
		if headline != nil && headline[1] == strings.TrimSuffix(c.Host, ".svc.cluster.local") {
			shown = max(shown, failureRank(c))
		}
	}
	if shown != highest {
		t.Errorf("the first finding has rank %d, want %d:\n%s", shown, highest, text)
	}
	clients := exampleClients.FindStringSubmatch(text)
	if clients != nil && clients[1] != clients[2] {
		t.Errorf("the example has two clients, %s and %s:\n%s", clients[1], clients[2], text)
	}
}

var exampleClients = regexp.MustCompile(`New failures .*?client: (\S+/\S+) .*?from: (?:.*? including )??(\S+/\S+) before`)

// countedEdits matches the counts of edits, but not those of resources or workloads.
var countedEdits = regexp.MustCompile(`(?:\)|from [A-Z]\w+ \S+ [A-Z]\w+ \S+) and (\d+) more(?: [^w]|[.;])|(\d+) more finding`)

// checkCauses requires a name for the only edit that exceeds the budget. Others can be counted.
func checkCauses(t *testing.T, text string, d *result.Diff, edits []storeEdit, alone map[storeEdit]*result.Diff) {
	t.Helper()
	exceeds := func(d *result.Diff) bool { return d.Gates[1].Result == result.GateFailed }
	var large, unnamed []string
	for _, e := range edits {
		if exceeds(alone[e]) {
			large = append(large, e.resource)
		}
		decides := alone[e].Gates[0].Result == result.GateFailed || exceeds(alone[e]) && exceeds(d) // other edits can offset growth
		if decides && !strings.Contains(text, e.resource) {
			unnamed = append(unnamed, e.resource)
		}
	}
	counted := 0
	for _, match := range countedEdits.FindAllStringSubmatch(text, -1) {
		n, _ := strconv.Atoi(match[1] + match[2])
		counted = max(counted, n)
	}
	if len(unnamed) > counted || exceeds(d) && len(large) == 1 && slices.Contains(unnamed, large[0]) {
		t.Errorf("the report counts %d edits, and does not name %v:\n%s", counted, unnamed, text)
	}
}

var importLines = regexp.MustCompile(`Add this to spec\.egress\[0\]\.hosts of [^:]+(?::\d+\))?:((?: - \S+/\S+)+)`)

// checkSidecarFix adds the hosts of the fix to narrowSidecar, and compares the result with the mesh that has no Sidecar.
func checkSidecarFix(t *testing.T, text string, withoutSidecar storeMesh) {
	t.Helper()
	fixed := narrowSidecar
	if fix := importLines.FindStringSubmatch(text); fix != nil {
		fixed.spec = strings.Replace(fixed.spec, "]", strings.ReplaceAll(fix[1], " - ", ", ")+"]", 1)
	}
	for _, c := range storeReport(t, withoutSidecar, withoutSidecar.with(fixed)).Calls {
		if len(c.KnownClients) > 0 {
			t.Errorf("with %s, %s still loses %s:\n%s", fixed.spec, c.KnownClients[0].Client, c.Host, text)
		}
	}
}

func TestShortReportOfSeveralEdits(t *testing.T) {
	if ranInOwnProcess(t) {
		return
	}
	base := newStore()
	alone := map[storeEdit]*result.Diff{}
	for _, e := range storeEdits {
		alone[e] = storeReport(t, base, base.with(e))
	}
	for seed := range meshtest.Seeds(25, 400) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			rng := rand.New(rand.NewPCG(seed, 0))
			var edits []storeEdit
			for _, i := range rng.Perm(len(storeEdits))[:2+rng.IntN(4)] {
				edits = append(edits, storeEdits[i])
			}
			text := storeText(t, base, base.with(edits...), "--fail-on", storeConditions)
			d := storeReport(t, base, base.with(edits...))
			checkFirstFinding(t, text, d)
			checkCauses(t, text, d, edits, alone)
			if i := slices.Index(edits, narrowSidecar); i >= 0 {
				checkSidecarFix(t, text, base.with(slices.Delete(edits, i, i+1)...))
			}
		})
	}
}

func TestFailuresHaveOneOrder(t *testing.T) {
	base := newStore()
	head := base.with(internalShare, unknownOutage, publicShare, knownOutage)
	const order = `BREAKING: requests to taxes\.billing \(used by store/site\).*Keep Service billing/taxes.* to media\.example.*` +
		` to basket\.store.*1 more finding, listed by --all: BREAKING \(archive\.billing\)`
	expectText(t, storeText(t, base, head, "--fail-on", "lost"), order, `client: store/site `)
	expectText(t, storeText(t, base, head, "--fail-on", "lost", "-o", "markdown"), order)
	expectText(t, storeText(t, base, base.with(telemetryOutage, knownOutage), "--fail-on", "lost"), `^BREAKING: requests to taxes\.billing`)
}

func TestWholeHostAndDenialComeFirst(t *testing.T) {
	const withLegacyPath = "hosts: [ads.example], gateways: [edge/door], http: [{match: [{uri: {prefix: /old}}], " +
		"route: [{destination: {host: archive.billing.svc.cluster.local}}]}, {route: [{destination: {host: ads}}]}]"
	base := newStore().with(storeEdit{"VirtualService store/ads", withLegacyPath})
	expectText(t, storeText(t, base, base.with(unknownOutage, publicOutage)),
		`^BREAKING: requests to www\.example .*requests to ads\.example/old \(via a gateway\) and archive\.billing`)
	denial := storeEdit{"AuthorizationPolicy edge/lock", "action: DENY, rules: [{to: [{operation: {hosts: ['www.example*']}}]}]"}
	expectText(t, storeText(t, base, base.with(publicShare, denial)), `^BREAKING: [^:]*\(403\)\. .*BREAKING: [^:]*503`)
	expectText(t, storeText(t, base, base.with(publicOutage, storeEdits[len(storeEdits)-1])),
		`^BREAKING: requests to www\.example .*404.*BREAKING: [^:]*403`)
}

// The policy and the filter change the same filter chains, and so does the loss of the trace collector.
func TestBudgetCauseBesideOtherFilterChanges(t *testing.T) {
	base := newStore()
	inboundFilter := storeEdit{"EnvoyFilter billing/inbound", luaFilter("SIDECAR_INBOUND")}
	closed := storeEdit{"AuthorizationPolicy billing/closed", "selector: {matchLabels: {app: invoices}}"}
	head := base.with(inboundFilter, closed, telemetryOutage, unknownOutage)
	expectText(t, storeText(t, base, head, "--fail-on", storeConditions), `\(billing/[^~]* from [^~]*EnvoyFilter billing/inbound`)
}

func TestRouteIsNoCauseOfTracingFields(t *testing.T) {
	base := newStore()
	withTimeout := strings.Replace(routeToSite, "{route", "{timeout: 5s, route", 1)
	timeout := storeEdit{"VirtualService store/www", withTimeout + "gateways: [edge/door]"}
	d := storeReport(t, base, base.with(telemetryOutage, timeout))
	route := d.Inputs[slices.IndexFunc(d.Inputs, func(in result.Input) bool { return in.Ref().Kind == "VirtualService" })].ID
	types := map[string]bool{}
	for _, c := range d.Changes {
		types[c.Type] = types[c.Type] || slices.Contains(c.Inputs, route)
	}
	if isCause, isChanged := types["lds"]; !types["rds"] || !isChanged || isCause {
		t.Errorf("whether the route changes each type: %v, want only rds", types)
	}
}

func TestSidecarFixBesideExclusionsAndPorts(t *testing.T) {
	base := newStore()
	withEgress := func(listener string) string {
		return storeText(t, base, base.with(storeEdit{"Sidecar store/default", "egress: [" + listener + "]"}), "--fail-on", "lost")
	}
	expectText(t, withEgress("{hosts: ['*/*', '~billing/*']}"), `excludes the service`, `!fix:`)
	expectText(t, withEgress("{hosts: [./*, tools/*, '~edge/*']}"), `does not import 3 hosts`)
	expectText(t, withEgress("{port: {number: 81, name: http, protocol: HTTP}, hosts: [./*]}"),
		`Add this to spec\.egress of the Sidecar: - hosts: - billing/invoices\S+ - billing/refunds\S+ - billing/taxes\S+ - store/basket`)
}

func TestRowsNameFailingProxiesAndCauses(t *testing.T) {
	base := newStore()
	expectText(t, storeText(t, base, base.with(publicShare, knownOutage), "--fail-on", "lost"),
		`\(store/site and \d+ more workloads\), from Service billing/taxes, DestinationRule store/media`)
	expectText(t, storeText(t, base, base.with(knownOutage), "--fail-on", "lost"), `\|taxes\S+ [^(]* proxies \(store/site and`, `!, from `)
	expectText(t, storeText(t, base, base.with(newHost), "--fail-on", "lost"), `\|maps\.example[^(]* proxies \(edge/door and`)
	expectText(t, storeText(t, base, base.with(newHost, outboundFilter), "--fail-on", "istiod>1%"),
		`~ [^~]* from EnvoyFilter store/outbound`, `(because of|largest part comes from) EnvoyFilter store/outbound`)
}

// Lint tests at most 40 fixes, and does not count a policy's principal as a client.
func TestSidecarFixHasEveryHost(t *testing.T) {
	base := newStore()
	var hosts []string
	for i := range 45 {
		name := fmt.Sprint("bank", i)
		base = base.with(storeEdit{"Service billing/" + name, "selector: {app: taxes}, ports: [{name: http, port: 80}]"})
		hosts = append(hosts, name+".billing")
	}
	base.addServer("store/ads", hosts[:32]...)
	base.addServer("store/media", hosts[32:]...)
	base = base.with(storeEdit{"AuthorizationPolicy billing/archive",
		"selector: {matchLabels: {app: archive}}, rules: [{from: [{source: {principals: [cluster.local/ns/store/sa/ads]}}]}]"})
	text := storeText(t, base, base.with(narrowSidecar), "--fail-on", "lost")
	expectText(t, text, `does not import 49 hosts`, `!fix:.*fix:`)
	checkSidecarFix(t, text, base)
	expectText(t, storeText(t, base, base.with(narrowSidecar), "--fail-on", "lost", "-o", "markdown"),
		`does not import 49 hosts`, `!fix:.*fix:`)
}

func TestAccessRowHasOnlyTheChangedRange(t *testing.T) {
	policy := func(action string, skipped int) storeMesh {
		var ranges []string
		for i := range 40 {
			if i != skipped {
				ranges = append(ranges, fmt.Sprintf("198.18.%d.0/24", 2*i))
			}
		}
		rules := "rules: [{from: [{source: {remoteIpBlocks: [" + strings.Join(ranges, ", ") + "]}}]}]"
		return newStore().with(storeEdit{"AuthorizationPolicy edge/ranges", "action: " + action + ", " + rules})
	}
	const otherRanges = `!198\.18\.(\d|[^6]\d|6[^0]|\d{3})\.`
	for _, c := range []struct {
		action               string
		baseSkips, headSkips int
		want                 string
	}{
		{"DENY", 30, -1, "now denied"}, {"DENY", -1, 30, "now allowed"}, {"ALLOW", 30, -1, "now allowed"}, {"ALLOW", -1, 30, "now denied"},
	} {
		text := storeText(t, policy(c.action, c.baseSkips), policy(c.action, c.headSkips), "--fail-on", "lost")
		expectText(t, text, c.want+`: \S+ from an address such as 198\.18\.60\.`, otherRanges)
	}
}

func TestAlsoOmitsPathsThatCannotMatter(t *testing.T) {
	const routes = "gateways: [edge/door], http: [{match: [{uri: {prefix: /api}}], route: [{destination: {host: site}}]}, " +
		"{match: [{uri: {prefix: /img}}], route: [{destination: {host: ads}}]}]"
	gateway := func(port int) storeEdit {
		const format = "selector: {app: door}, servers: [{port: {number: %d, name: http, protocol: HTTP}, hosts: ['*']}]"
		return storeEdit{"Gateway edge/door", fmt.Sprintf(format, port)}
	}
	base := newStore().with(storeEdit{"VirtualService store/www", "hosts: [www.example], " + routes})
	expectText(t, storeText(t, base, base.with(gateway(81))), `Also: (www|media)\.example:80 (- |If |For all)`)
	expectText(t, storeText(t, base, base.with(storeEdit{"VirtualService store/www", ""})), `www\.example/api.*Also: www\.example:80/img`)
}

func TestPlainDiffStartsWithTheBytes(t *testing.T) {
	base := newStore().with(storeEdit{"PeerAuthentication billing/strict", ""})
	for i := range 30 {
		port := fmt.Sprintf("{number: %d, name: tcp, protocol: TCP}", 5000+i)
		base = base.with(storeEdit{fmt.Sprint("ServiceEntry edge/db", i), entrySpec(fmt.Sprintf("db%d.example", i), port)})
	}
	const imports = "egress: [{hosts: [store/*, billing/*, tools/*]}]"
	head := base.with(storeEdit{"Sidecar store/default", imports}, storeEdit{"Sidecar billing/default", imports})
	expectText(t, storeText(t, base, head), `because of Sidecar \S+ and 1 other change\.`, `lost,unreachable\. Proxy configuration: -`,
		`each endpoint update of 30 services to 2 proxies \(previously 10\)`, `!endpoint update.*endpoint update`)
	expectText(t, storeText(t, base, head, "--all"), `endpoint update of service db0\.example.*endpoint update of service db9\.example`)
}

// istiod's generator sends the same resources with and without the EnvoyFilter's annotation.
func TestGatewayFilterFlagIsACause(t *testing.T) {
	istiod := func(filters string) string {
		return `---
{apiVersion: apps/v1, kind: Deployment, metadata: {name: istiod, namespace: istio-system, labels: {app: istiod}},
  spec: {selector: {matchLabels: {app: istiod}}, template: {metadata: {labels: {app: istiod}}, spec: {containers: [{name: discovery,
    image: "istio/pilot:1.30.6", env: [{name: PILOT_FILTER_GATEWAY_CLUSTER_CONFIG, value: "` + filters + `"}]}]}}}}
`
	}
	off := newStore().with(storeEdit{"EnvoyFilter edge/lua", luaFilter("GATEWAY")})
	on := off.with(storeEdit{"DestinationRule store/pool", "host: ads, trafficPolicy: {connectionPool: {tcp: {maxConnections: 5}}}"})
	off["istiod"] = istiod("false")
	on["istiod"] = istiod("true")
	on["EnvoyFilter edge/lua"] = meshtest.Annotated(on["EnvoyFilter edge/lua"],
		"envoyfilter.istio.io/referenced-services: billing/taxes.billing.svc.cluster.local")
	for _, d := range []*result.Diff{storeReport(t, off, on), storeReport(t, on, off)} {
		flag := d.Inputs[slices.IndexFunc(d.Inputs, func(in result.Input) bool { return in.Ref().Name == "istiod" })].ID
		var hosts []string
		for _, c := range d.Changes {
			if c.Type == "cds" && slices.Equal(c.Inputs, []string{flag}) {
				hosts = append(hosts, strings.TrimSuffix(c.Service, ".svc.cluster.local"))
			}
		}
		want := []string{"ads.store", "archive.billing", "basket.store", "invoices.billing", "refunds.billing"}
		if !slices.Equal(slices.Compact(hosts), want) {
			t.Errorf("the flag changes the clusters of %v, want %v", hosts, want)
		}
	}
}

func TestAssumedSidecarRepeatsNoFailure(t *testing.T) {
	base := newStore().with(storeEdit{"Sidecar lending/default", "egress: [{hosts: ['*/*']}]"})
	base["namespaces"] += meshtest.Namespaces("lending")
	head := base.with(knownOutage, unknownOutage)
	const warning = `Warning: [^(]*namespace lending \(assumed\)`
	expectText(t, storeText(t, base, head, "--fail-on", "lost"), "!"+warning, `use --all`)
	expectText(t, storeText(t, base, head, "--fail-on", "lost", "--all"), warning)
}
