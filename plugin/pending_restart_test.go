package plugin_test

import (
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/plugin"
)

const namesDNSCapture = `Next: Correct the earlier change to ISTIO_META_DNS_CAPTURE, which`

const suspectsDNSCapture = `Next: Check the earlier change to ISTIO_META_DNS_CAPTURE, .*cause,\s+correct`

// beforeLossOfDNS returns a cluster whose pods need DNS proxying, which the mesh configuration no longer enables.
func beforeLossOfDNS() []string {
	return withPodsOf(withDatabases.with(func(m *upgradeMesh) { m.proxyMetadata = "" }), withDatabases)
}

// editedWeb writes the workload web of a cluster.
func editedWeb(t *testing.T, cluster []string, pairs ...string) string {
	t.Helper()
	return writeMesh(t, replaced(matching(slices.Clone(cluster), "metadata: {name: web,"), pairs...))
}

// Each case has the PROXY_CONFIG that istiod 1.31 injects. TestInjection in e2e checks such cases with the injector itself.
func TestInjectedPodIsCurrent(t *testing.T) {
	for name, c := range map[string]struct{ defaults, resource, annotation, injected, variables string }{
		"hidden variable": {annotation: `proxyMetadata: {EXIT_ON_ZERO_ACTIVE_CONNECTIONS: "true"}`},
		"duration":        {defaults: "terminationDrainDuration: 1m,", injected: `"terminationDrainDuration": "60s",`},
		"default value":   {defaults: "drainDuration: 1m,", annotation: "drain_duration: 45s"},
		"unknown field":   {defaults: "futureField: 1,"},
		"image":           {resource: "image: {imageType: debug}", injected: `"image": {"imageType": "debug"},`},
		"zero value":      {defaults: "extraStatTags: [a],", annotation: "extraStatTags: []", injected: `"extraStatTags": ["a"],`},
		"injected label":  {resource: "selector: {matchLabels: {service.istio.io/canonical-name: web}}, concurrency: 3"},
		"headers": {
			defaults: "proxyHeaders: {metadataExchangeHeaders: {mode: IN_MESH}},", annotation: "proxyHeaders: {server: {disabled: true}}",
			injected: `"proxyHeaders": {"server": {"disabled": true}},`,
		},
		"mesh ID": {defaults: "meshId: shop,", injected: `"meshId": "shop",`, variables: "{name: ISTIO_META_MESH_ID, value: cluster.local},"},
	} {
		t.Run(name, func(t *testing.T) {
			cluster := replaced(withDatabases.cluster(), "defaultConfig: {", "defaultConfig: {"+c.defaults,
				"annotations: {", "annotations: {proxy.istio.io/config: '{"+c.annotation+"}', ",
				"{name: PROXY_CONFIG, value: '{", c.variables+"{name: PROXY_CONFIG, value: '{"+c.injected)
			cluster = append(cluster, strings.Replace(shopProxyConfig(""), "environmentVariables: {}", c.resource, 1))
			image := editedWeb(t, cluster, "image: app", "image: app2")
			if d := upgradeReport(t, plugin.ExitOK, "--base", writeMesh(t, cluster), "-f", image); len(d.Inputs) > 0 {
				t.Errorf("the pod counts as outdated: %+v", d.Gaps)
			}
		})
	}
}

// The stored forms follow Kubernetes pkg/apis/core/v1/defaults.go.
func TestStoredDefaultsRestartNothing(t *testing.T) {
	const app = "containers: [{name: app,"
	volume := func(source string) string { return "volumes: [{name: data, " + source + "}], " + app }
	for i, forms := range [][2]string{
		{app + " readinessProbe: {grpc: {port: 8080}},", app + ` readinessProbe: {grpc: {port: 8080, service: ""}},`},
		{app + " resources: {requests: {memory: 0.1Gi}},", app + " resources: {requests: {memory: 107374182400m}},"},
		{app + " resources: {limits: {memory: 1.3333Gi}},", app + " resources: {limits: {memory: 1431619973940m}},"},
		{volume(""), volume("emptyDir: {}")},
		{volume("image: {reference: data}"), volume("image: {reference: data, pullPolicy: Always}")},
		{volume("iscsi: {lun: 0}"), volume("iscsi: {lun: 0, iscsiInterface: default}")},
		{volume("azureDisk: {}"), volume("azureDisk: {cachingMode: ReadWrite, kind: Shared, fsType: ext4, readOnly: false}")},
		{volume("ephemeral: {volumeClaimTemplate: {}}"), volume("ephemeral: {volumeClaimTemplate: {spec: {volumeMode: Filesystem}}}")},
	} {
		t.Run(strconv.Itoa(i), func(t *testing.T) {
			stored := writeMesh(t, replaced(beforeLossOfDNS(), app, forms[1]))
			expectVerdict(t, plugin.ExitOK, "^No difference", "--base", stored, "-f", editedWeb(t, beforeLossOfDNS(), app, forms[0]))
		})
	}
}

func TestDriftWithServiceAccountAliasRestartsNothing(t *testing.T) {
	const app = "containers: [{name: app,"
	stored := writeMesh(t, replaced(beforeLossOfDNS(), app, "serviceAccount: app, serviceAccountName: app, "+app))
	drifted := editedWeb(t, beforeLossOfDNS(), app, "serviceAccount: app, "+app, "image: app", "image: app2")
	expectVerdict(t, plugin.ExitOK, "^No difference", "--on", stored, "--base", drifted, "--head", drifted)
}

// A filter removes the cluster of cart from the proxies that it selects. The pending restart breaks other requests by itself.
func TestFilterIsCheckedBeforeAndAfterAPendingRestart(t *testing.T) {
	const byDNS, byOtherDNS = `metadata: {DNS_CAPTURE: "true"}`, `metadata: {DNS_CAPTURE: "false"}`
	const byOld, byNew = `proxyVersion: '^1\.30'`, `proxyVersion: '^1\.31'`
	beforeMove := awaitingMove.with(func(m *upgradeMesh) { m.meshConfig = registryOnly }).cluster()
	beforeGainOfDNS := withPodsOf(withDatabases, withDatabases.with(func(m *upgradeMesh) { m.proxyMetadata = "" }))
	otherRoot := replaced(beforeGainOfDNS, "{defaultConfig:", "{rootNamespace: config, defaultConfig:")
	const sidecars, until, after = "SIDECAR_OUTBOUND", "503 NC, until the pods restart", "503 NC, after the pods restart"
	for name, c := range map[string]struct {
		cluster                         []string
		namespace, spec, context, match string
		failure                         string
	}{
		"other metadata":    {beforeLossOfDNS(), "istio-system", "", sidecars, byOtherDNS, ""},
		"running metadata":  {beforeLossOfDNS(), "istio-system", "", sidecars, byDNS, until},
		"pending metadata":  {beforeGainOfDNS, "istio-system", "", sidecars, byDNS, after},
		"other namespace":   {beforeGainOfDNS, "batch", "", sidecars, byDNS, ""},
		"other pods":        {beforeGainOfDNS, "shop", "workloadSelector: {labels: {app: search}},", sidecars, byDNS, ""},
		"custom root":       {otherRoot, "config", "", sidecars, byDNS, after},
		"outside the root":  {otherRoot, "istio-system", "", sidecars, byDNS, ""},
		"only this version": {beforeMove, "shop", "", sidecars, byOld, until},
		"only next version": {beforeMove, "shop", "", sidecars, byNew, after},
		"gateways":          {beforeMove, "shop", "", "GATEWAY", byNew, ""},
		"waypoints":         {beforeMove, "shop", "", "WAYPOINT", byNew, ""},
	} {
		t.Run(name, func(t *testing.T) {
			filter := fmt.Sprintf(`{apiVersion: networking.istio.io/v1alpha3, kind: EnvoyFilter, metadata: {name: remove, namespace: %s},
  spec: {%s configPatches: [{applyTo: CLUSTER, patch: {operation: REMOVE},
    match: {context: %s, proxy: {%s}, cluster: {service: cart.shop.svc.cluster.local}}}]}}`, c.namespace, c.spec, c.context, c.match)
			want, pattern := plugin.ExitYes, `^BREAKING: requests to cart\.shop [^.]*will fail.*`+c.failure
			if c.failure == "" {
				want, pattern = plugin.ExitOK, ""
			}
			expectVerdict(t, want, pattern, "--base", writeMesh(t, c.cluster), "-f", writeMesh(t, []string{filter}))
		})
	}
}

// The reference is the same edit in a cluster whose pods have already restarted.
func TestPendingRestartIsNotPartOfTheChange(t *testing.T) {
	withoutDNS, harmfulMove := withDatabases.with(func(m *upgradeMesh) { m.proxyMetadata = "" }), awaitingMove.harmful()
	moved := harmfulMove.with(func(m *upgradeMesh) { m.running = "new" })
	const timeout = `{apiVersion: networking.istio.io/v1, kind: VirtualService,
  metadata: {name: cart, namespace: shop, labels: {istio.io/rev: new}},
  spec: {hosts: [cart], http: [{timeout: 5s, route: [{destination: {host: cart}}]}]}}`
	const filter = `{apiVersion: networking.istio.io/v1alpha3, kind: EnvoyFilter, metadata: {name: buffers, namespace: shop},
  spec: {configPatches: [{applyTo: CLUSTER, match: {proxy: {proxyVersion: '^1\.31'}},
    patch: {operation: MERGE, value: {per_connection_buffer_limit_bytes: 32768}}}]}}`
	file := func(docs ...string) []string { return []string{"-f", writeMesh(t, docs)} }
	http10 := withoutDNS.with(func(m *upgradeMesh) { m.proxyMetadata = `"ISTIO_META_HTTP10": "1"` })
	for name, c := range map[string]struct{ pending, restarted, change []string }{
		"labeled route": {harmfulMove.cluster(), moved.cluster(), file(timeout)},
		"filter":        {harmfulMove.cluster(), moved.cluster(), file(filter)},
		"istiod flag":   {harmfulMove.cluster(), moved.cluster(), []string{"--set-env", "PILOT_FILTER_GATEWAY_CLUSTER_CONFIG=true"}},
		"defaultConfig": {beforeLossOfDNS(), withoutDNS.cluster(), file(matching(http10.manifests(), "kind: ConfigMap")...)},
		"ProxyConfig":   {beforeLossOfDNS(), withoutDNS.cluster(), file(shopProxyConfig(http10.proxyMetadata))},
	} {
		t.Run(name, func(t *testing.T) {
			got := upgradeReport(t, plugin.ExitOK, append([]string{"--base", writeMesh(t, c.pending)}, c.change...)...)
			want := upgradeReport(t, plugin.ExitOK, append([]string{"--base", writeMesh(t, c.restarted)}, c.change...)...)
			if !slices.Equal(predictedChanges(got), predictedChanges(want)) || got.Summary.Istiod != want.Summary.Istiod {
				t.Errorf("got %q and %v, want %q and %v", predictedChanges(got), got.Summary.Istiod, predictedChanges(want), want.Summary.Istiod)
			}
			if len(got.RevisionMoves) > 0 {
				t.Errorf("the pending move is reported: %v", got.RevisionMoves)
			}
		})
	}
}

func TestChangeIsCheckedAfterAPendingRestart(t *testing.T) {
	entry := func(name, protocol string) []string {
		return []string{fmt.Sprintf(`{apiVersion: networking.istio.io/v1, kind: ServiceEntry, metadata: {name: %[1]s, namespace: shop},
  spec: {hosts: [%[1]s.db.example], resolution: DNS, ports: [{name: db, number: 5432, protocol: %s}]}}`, name, protocol)}
	}
	oneDatabase := withDatabases.with(func(m *upgradeMesh) { m.resources = databaseEntry("orders", 1) })
	losingDNS := withPodsOf(oneDatabase.with(func(m *upgradeMesh) { m.proxyMetadata = "" }), oneDatabase)
	expectVerdict(t, noVerdict, `users.db.example work only until the pods restart.*\(ISTIO_META_DNS_CAPTURE\)`,
		"--base", writeMesh(t, losingDNS), "-f", writeMesh(t, entry("users", "TCP")))
	upgradeReport(t, plugin.ExitOK, "--base", writeMesh(t, losingDNS), "-f", writeMesh(t, entry("users", "TLS")))
	upgradeReport(t, plugin.ExitOK, "--base", writeMesh(t, oneDatabase.cluster()), "-f", writeMesh(t, entry("users", "TCP")))

	// Only the next revision allows just the clients that a policy names.
	allowance := func(namespace string) string {
		return `{apiVersion: security.istio.io/v1, kind: AuthorizationPolicy, metadata: {name: allow, namespace: shop},
  spec: {rules: [{from: [{source: {namespaces: [` + namespace + `]}}]}]}}`
	}
	denyByDefault := strings.Replace(denialOfNew(""), "action: DENY, rules: [{}], ", "", 1)
	cluster := writeMesh(t, append(awaitingMove.cluster(), denyByDefault, allowance("shop")))
	expectVerdict(t, plugin.ExitYes, "403, after the pods restart", "--base", cluster, "--delete", "authorizationpolicy/shop/allow")
	upgradeReport(t, plugin.ExitOK, "--base", cluster, "-f", writeMesh(t, []string{allowance("shop, batch")}))
	upgradeReport(t, plugin.ExitOK, "--base", writeMesh(t, append(awaitingMove.cluster(), denyByDefault)),
		"-f", writeMesh(t, []string{allowance("shop")}))
}

func TestRestartedAtStartsAPendingRestart(t *testing.T) {
	at := func(docs []string, time string) []string {
		return replaced(docs, "annotations: {}}, spec:", "annotations: {kubectl.kubernetes.io/restartedAt: "+time+"}}, spec:")
	}
	cluster := at(beforeLossOfDNS(), "monday")
	web := func(time string) string { return editedWeb(t, at(beforeLossOfDNS(), time)) }
	saved := filepath.Join(t.TempDir(), "mesh.snap")
	if status, _, errs := run(t, "snapshot", "-f", writeMesh(t, cluster), "-o", saved); status != plugin.ExitOK {
		t.Fatal(errs)
	}
	expectVerdict(t, plugin.ExitYes, namesDNSCapture, "--base", saved, "-f", web("tuesday"))
	expectVerdict(t, plugin.ExitYes, namesDNSCapture, "--on", saved, "--base", web("monday"), "--head", web("tuesday"))
	for _, args := range [][]string{
		{"--base", saved, "-f", web("monday")},
		{"--base", saved, "-f", editedWeb(t, beforeLossOfDNS())},
		{"--on", saved, "--base", web("sunday"), "--head", web("sunday")},
		{"--on", saved, "--base", web("sunday"), "--head", web("monday")},
		{"--base", writeMesh(t, withDatabases.cluster()), "-f", web("tuesday")},
	} {
		expectVerdict(t, plugin.ExitOK, "^No difference", args...)
	}
}

func TestNextStepNamesPendingSetting(t *testing.T) {
	for _, kind := range []string{"Deployment", "StatefulSet", "DaemonSet"} {
		t.Run(kind, func(t *testing.T) {
			cluster := beforeLossOfDNS()
			if kind != "Deployment" {
				cluster = replaced(cluster, "Deployment, metadata: {name: web", kind+", metadata: {name: web",
					"ReplicaSet, name: web-abc", kind+", name: web", "web-abc-1", "web-0")
			}
			on, image := writeMesh(t, cluster), editedWeb(t, cluster, "image: app", "image: app2")
			pattern := "Cause: " + kind + " shop/web.*" + namesDNSCapture
			expectVerdict(t, plugin.ExitYes, pattern, "--base", on, "-f", image)
			expectVerdict(t, plugin.ExitYes, pattern, "--on", on, "--base", editedWeb(t, cluster), "--head", image)
			expectVerdict(t, plugin.ExitYes, pattern, "--on", on, "--base", editedWeb(t, cluster, "8080", "8081"),
				"--head", editedWeb(t, cluster, "8080", "8081", "image: app", "image: app2"))
			expectVerdict(t, plugin.ExitYes, suspectsDNSCapture,
				"--base", on, "-f", editedWeb(t, cluster, "8080", "8081"))
		})
	}
}

func TestAddedReplicasGetPendingProxy(t *testing.T) {
	cluster := beforeLossOfDNS()
	on := writeMesh(t, cluster)
	web := func(replicas, port string) string {
		return editedWeb(t, cluster, "spec: {selector", "spec: {replicas: "+replicas+", selector", "8080", port)
	}
	for _, port := range []string{"8080", "8081"} { // the second template has drifted from the cluster
		expectVerdict(t, plugin.ExitYes, namesDNSCapture, "--on", on, "--base", web("1", port), "--head", web("3", port))
		expectVerdict(t, plugin.ExitYes, namesDNSCapture, "--on", on, "--base", web("2", port), "--head", web("3", port))
		upgradeReport(t, plugin.ExitOK, "--on", on, "--base", web("3", port), "--head", web("2", port))
	}
}

func TestMistypedSailLabel(t *testing.T) {
	labeled := func(version string) string {
		manifests := upgradeMesh{namespaceLabel: "istio.io/rev: default-" + version}.manifests()
		return writeMesh(t, append(manifests, sailInstallation("v1.30.3", "")...))
	}
	upgradeReport(t, plugin.ExitOK, labeled("v1-29-6"), labeled("v1-30-3"))
	for _, typo := range []string{"v1.30.3", "v1-30-2"} {
		expectVerdict(t, noVerdict, typo, labeled("v1-29-6"), labeled(typo))
		upgradeReport(t, plugin.ExitOK, labeled(typo), labeled("v1-30-3"))
	}
}

// ztunnelOn returns a ztunnel that connects to a Service of istiod.
func ztunnelOn(service string) string {
	return `{apiVersion: apps/v1, kind: DaemonSet, metadata: {name: ztunnel, namespace: istio-system},
  spec: {selector: {matchLabels: {app: ztunnel}}, template: {metadata: {labels: {app: ztunnel, sidecar.istio.io/inject: "false"}},
    spec: {containers: [{name: istio-proxy, image: "istio/ztunnel:1.30.3", args: [proxy, ztunnel],
      env: [{name: XDS_ADDRESS, value: "` + service + `.istio-system.svc:15012"}]}]}}}}`
}

func TestSidecarAwaitsAmbientMode(t *testing.T) {
	labeled := func(label string) string {
		cluster := onNewRevision.with(func(m *upgradeMesh) { m.namespaceLabel = label }).cluster()
		cluster = append(cluster, ztunnelOn("istiod-new"))
		return writeMesh(t, replaced(cluster, `AMBIENT, value: "false"`, `AMBIENT, value: "true"`))
	}
	upgradeReport(t, plugin.ExitOK, labeled("istio.io/rev: new"), labeled("istio.io/dataplane-mode: ambient"))
	upgradeReport(t, plugin.ExitYes, labeled("istio.io/rev: new"), labeled(""))
	upgradeReport(t, plugin.ExitYes, labeled("istio.io/dataplane-mode: ambient"), labeled(""))
	upgradeReport(t, plugin.ExitOK, labeled(""), labeled("istio.io/dataplane-mode: ambient"))
}

// istiod rejects a ztunnel unless PILOT_ENABLE_AMBIENT is true (Istio pilot/pkg/xds/ads.go).
func TestZtunnelNeedsAmbientRevision(t *testing.T) {
	manifests := gatewayOnTag("istio-waypoint", "istio.io/dataplane-mode: ambient, istio.io/use-waypoint: edge").manifests()
	const flagOfNew = `value: new}, {name: PILOT_ENABLE_AMBIENT, value: `
	forgotten := replaced(manifests, flagOfNew+`"true"`, flagOfNew+`"false"`)
	on := func(docs []string, service string) string {
		return writeMesh(t, append(slices.Clone(docs), ztunnelOn(service)))
	}
	working, rejected := on(forgotten, "istiod-old"), on(forgotten, "istiod-new")
	expectVerdict(t, noVerdict, "PILOT_ENABLE_AMBIENT", working, rejected)
	expectVerdict(t, noVerdict, "Next: Install revision new", working, rejected)
	upgradeReport(t, plugin.ExitOK, rejected, working)
	platform := slices.DeleteFunc(slices.Clone(forgotten), func(doc string) bool { return strings.Contains(doc, "namespace: shop") })
	expectVerdict(t, noVerdict, "Next: Install revision new", on(platform, "istiod-old"), on(platform, "istiod-new"))
	upgradeReport(t, plugin.ExitOK, on(platform, "istiod-new"), on(platform, "istiod-old"))
	upgradeReport(t, plugin.ExitOK, working, on(forgotten, "istiod-revision-tag-stable"))
	upgradeReport(t, plugin.ExitOK, on(manifests, "istiod-old"), on(manifests, "istiod-new"))
	for file, works := range map[string]bool{working: true, rejected: false, writeMesh(t, forgotten): true} {
		_, out, errs := run(t, "explain", "-f", file, "-n", "shop", "deploy/web", "http://cart.shop")
		if strings.Contains(out, "Works") != works || strings.Contains(out, "PILOT_ENABLE_AMBIENT") == works {
			t.Errorf("the request should work: %t\n%s%s", works, out, errs)
		}
	}
}

func TestNextStepStartsWithTheEditBesideAHarmlessSetting(t *testing.T) {
	edit := editedWeb(t, withDatabases.cluster(),
		"annotations: {}", `annotations: {proxy.istio.io/config: 'proxyMetadata: {ISTIO_META_DNS_CAPTURE: "false"}'}`)
	for setting, cluster := range map[string][]string{
		"proxy version": replaced(withDatabases.cluster(), "proxyv2:1.31.0", "proxyv2:1.30.3"),
		"concurrency":   replaced(withDatabases.cluster(), "defaultConfig: {", "defaultConfig: {concurrency: 3,"),
	} {
		expectVerdict(t, plugin.ExitYes, `Next: Correct .*Deployment shop/web.*earlier\s+change\s+to\s+`+setting,
			"--base", writeMesh(t, cluster), "-f", edit)
	}
}

// Only the revision "new" reads the policy, and no proxy is connected to it yet.
func TestPushReachesTheRunningProxies(t *testing.T) {
	cluster := writeMesh(t, awaitingMove.cluster())
	d := upgradeReport(t, plugin.ExitYes, "--base", cluster, "-f", writeMesh(t, []string{denialOfNew("")}))
	if d.Push.Proxies != 0 {
		t.Errorf("%d proxies receive a push", d.Push.Proxies)
	}
}
