package plugin_test

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/plugin"
)

const dnsProxying = `"ISTIO_META_DNS_CAPTURE": "true"`

// databaseEntry returns a TCP ServiceEntry. Without DNS proxying, istiod gives two of them one listener, which leads to the first.
func databaseEntry(name string, number int) string {
	return fmt.Sprintf(`{apiVersion: networking.istio.io/v1, kind: ServiceEntry, metadata: {name: %[1]s, namespace: shop},
  spec: {hosts: [%[1]s.db.example], resolution: DNS, ports: [{name: tcp, number: 5432, protocol: TCP}]},
  status: {addresses: [{host: %[1]s.db.example, value: 240.240.0.%[2]d}]}}`, name, number)
}

var (
	onNewRevision = upgradeMesh{installed: []string{"new"}, namespaceLabel: "istio.io/rev: new", running: "new"}
	withDatabases = onNewRevision.with(func(m *upgradeMesh) {
		m.proxyMetadata = dnsProxying
		m.resources = databaseEntry("orders", 1) + "\n---\n" + databaseEntry("users", 2)
	})
	awaitingMove = onStableTag.with(moveStableTag)
)

func shopProxyConfig(variables string) string {
	return `{apiVersion: networking.istio.io/v1beta1, kind: ProxyConfig, metadata: {name: shop, namespace: shop},
  spec: {environmentVariables: {` + variables + `}}}`
}

func matching(docs []string, text string) []string {
	return slices.DeleteFunc(docs, func(doc string) bool { return !strings.Contains(doc, text) })
}

func omitting(docs []string, text string) []string {
	return slices.DeleteFunc(docs, func(doc string) bool { return strings.Contains(doc, text) })
}

func replaced(docs []string, pairs ...string) (out []string) {
	for _, doc := range docs {
		out = append(out, strings.NewReplacer(pairs...).Replace(doc))
	}
	return out
}

// withPodsOf returns a cluster in which the pods have not followed the other resources.
func withPodsOf(m, pods upgradeMesh) []string {
	return append(m.manifests(), matching(pods.cluster(), "kind: Pod")...)
}

func expectVerdict(t *testing.T, want int, pattern string, args ...string) {
	t.Helper()
	status, out, errs := run(t, append([]string{"diff", "--fail-on", "lost"}, args...)...)
	if status != want || !regexp.MustCompile(pattern).MatchString(strings.Join(strings.Fields(out), " ")) {
		t.Errorf("exit code %d, want %d with %q\n%s%s", status, want, pattern, out, errs)
	}
}

// TestProxySettingsEqualRestartedPods compares each simulated restart with a cluster whose pods have the new settings.
func TestProxySettingsEqualRestartedPods(t *testing.T) {
	withMetadata := func(metadata string) upgradeMesh {
		return withDatabases.with(func(m *upgradeMesh) { m.proxyMetadata = metadata })
	}
	const noDNS, http10 = `"ISTIO_META_DNS_CAPTURE": "false"`, `"ISTIO_META_HTTP10": "1"`
	editedConfig := func(metadata string) []string { return matching(withMetadata(metadata).manifests(), "kind: ConfigMap") }
	for _, c := range []struct {
		name, metadata string // of the restarted pods
		change         []string
		want           int
	}{
		{"harmful defaultConfig", "", editedConfig(""), plugin.ExitYes},
		{"harmless defaultConfig", dnsProxying + ", " + http10, editedConfig(dnsProxying + ", " + http10), plugin.ExitOK},
		{"harmful ProxyConfig", noDNS, []string{shopProxyConfig(noDNS)}, plugin.ExitYes},
		{"harmless ProxyConfig", dnsProxying + ", " + http10, []string{shopProxyConfig(http10)}, plugin.ExitOK},
	} {
		t.Run(c.name, func(t *testing.T) {
			before, change := writeMesh(t, withDatabases.cluster()), writeMesh(t, c.change)
			after := withDatabases.manifests()
			if strings.Contains(c.change[0], "ConfigMap") {
				after = omitting(after, "kind: ConfigMap")
			}
			after = append(after, c.change...)
			restartedPods := matching(withMetadata(c.metadata).cluster(), "kind: Pod")

			simulated := upgradeReport(t, c.want, "--base", before, "-f", change)
			restarted := upgradeReport(t, c.want, before, writeMesh(t, slices.Concat(after, restartedPods)))
			got, want := predictedChanges(simulated), predictedChanges(restarted)
			if !slices.Equal(got, want) || len(got) == 0 {
				t.Errorf("simulated %q, restarted %q", got, want)
			}
			pattern := "2 pods get the new proxy settings only after a restart"
			if c.want == plugin.ExitYes {
				pattern = "users.db.example.*after the pods restart.*" + pattern
			}
			expectVerdict(t, c.want, pattern, "--base", before, "-f", change)
			expectVerdict(t, c.want, pattern, writeMesh(t, withDatabases.manifests()), writeMesh(t, after))
		})
	}
}

func TestRestartVerdicts(t *testing.T) {
	strict := func(m *upgradeMesh) { m.meshConfig = registryOnly }
	configOfNew := func(m upgradeMesh) []string { return matching(m.manifests(), "name: istio-new") }
	newImage := func(m upgradeMesh) []string {
		return replaced(matching(m.manifests(), "name: web"), "image: app", "image: app2")
	}
	withoutDNS := withDatabases.with(func(m *upgradeMesh) { m.proxyMetadata = "" })
	awaitingLossOfDNS := withPodsOf(withoutDNS, withDatabases)
	filterFor := func(version string) []string {
		return []string{`{apiVersion: networking.istio.io/v1alpha3, kind: EnvoyFilter, metadata: {name: pinned, namespace: shop},
  spec: {configPatches: [{applyTo: CLUSTER, patch: {operation: REMOVE},
    match: {context: SIDECAR_OUTBOUND, proxy: {proxyVersion: '` + version + `'}, cluster: {service: cart.shop.svc.cluster.local}}}]}}`}
	}
	unrelated := []string{`{apiVersion: networking.istio.io/v1, kind: DestinationRule, metadata: {name: cart, namespace: shop},
  spec: {host: cart, trafficPolicy: {loadBalancer: {simple: RANDOM}}}}`}
	unlabeled := onNewRevision.with(func(m *upgradeMesh) { m.namespaceLabel = "" })
	for _, c := range []struct {
		name            string
		cluster, change []string
		want            int
		pattern         string
	}{
		{"harmful edit of the next revision", awaitingMove.cluster(), configOfNew(awaitingMove.with(strict)), plugin.ExitYes, "REGISTRY_ONLY"},
		{"repair of the next revision", awaitingMove.with(strict).cluster(), configOfNew(awaitingMove), plugin.ExitOK, "^No new failures"},
		{"policy for the next revision", awaitingMove.cluster(), []string{denialOfNew("")}, plugin.ExitYes, "after the pods restart"},
		{"filter for the next version", awaitingMove.cluster(), filterFor(`^1\.31`), plugin.ExitYes, "503 NC.*after the pods restart"},
		{"unrelated edit before a harmful move", awaitingMove.with(strict).cluster(), unrelated, plugin.ExitOK, "^No new failures"},
		{
			"edit of the previous revision before a harmful move", awaitingMove.with(strict).cluster(),
			replaced(matching(awaitingMove.manifests(), "name: istio-old"), `"proxyMetadata": {`, `"proxyMetadata": {`+dnsProxying),
			plugin.ExitOK, "^No difference",
		},
		{
			"image triggers a harmful move", awaitingMove.with(strict).cluster(), newImage(awaitingMove), plugin.ExitYes,
			`adds ServiceEntry shop/api-example-com.*1 proxy moves.*Revision new differs from old in .*meshConfig.outboundTrafficPolicy`,
		},
		{"image triggers a harmless move", awaitingMove.cluster(), newImage(awaitingMove), plugin.ExitOK, "1 proxy moves"},
		{
			"image triggers the loss of a setting", awaitingLossOfDNS, newImage(withoutDNS), plugin.ExitYes,
			"users.db.example.*" + namesDNSCapture,
		},
		{"image of a current pod", withDatabases.cluster(), newImage(withDatabases), plugin.ExitOK, "^No difference"},
		{"unrelated edit before the loss of a setting", awaitingLossOfDNS, unrelated, plugin.ExitOK, "^No new failures"},
		{"repair before the loss of a setting", awaitingLossOfDNS, configOfNew(withDatabases), plugin.ExitOK, "^No difference"},
		{
			"harmless ProxyConfig without the mesh configuration", omitting(withDatabases.cluster(), "kind: ConfigMap"),
			[]string{shopProxyConfig(`ISTIO_META_HTTP10: "1"`)}, plugin.ExitOK, "2 of 2 proxies change",
		},
		{
			"harmful ProxyConfig without the mesh configuration", omitting(withDatabases.cluster(), "kind: ConfigMap"),
			[]string{shopProxyConfig(`ISTIO_META_DNS_CAPTURE: "false"`)}, plugin.ExitYes, "users.db.example",
		},
		{
			"new host needs a new setting", omitting(withoutDNS.cluster(), "ServiceEntry"),
			slices.Concat(configOfNew(withDatabases), []string{withDatabases.resources}), plugin.ExitYes,
			"users.db.example.*until the pods restart",
		},
		{
			"sidecars go", onNewRevision.cluster(),
			replaced(matching(unlabeled.manifests(), "team: shop"), "team: shop", "istio-injection: disabled"),
			plugin.ExitYes, "2 pods lose their sidecars only after a restart",
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			expectVerdict(t, c.want, c.pattern, "--base", writeMesh(t, c.cluster), "-f", writeMesh(t, c.change))
		})
	}
}

// A snapshot is often older than the base revision, so its pod templates differ from both revisions.
func TestOnlyAnEditTriggersAPendingRestart(t *testing.T) {
	pending := awaitingMove.with(func(m *upgradeMesh) { m.meshConfig = registryOnly })
	on := writeMesh(t, pending.cluster())
	web := func(pairs ...string) string {
		return writeMesh(t, replaced(matching(pending.manifests(), "name: web"), pairs...))
	}
	for _, drift := range [][]string{{"image: app", "image: app2"}, {"image: app", "image: app2", "8080", "8081"}} {
		base, head := web(drift...), web(slices.Concat([]string{"image: app", "image: app3"}, drift)...)
		expectVerdict(t, plugin.ExitYes, "REGISTRY_ONLY", "--on", on, "--base", base, "--head", head)
		expectVerdict(t, plugin.ExitOK, "^No difference", "--on", on, "--base", base, "--head", web(drift...))
	}
}

func TestForgottenSettingExplainsGrowth(t *testing.T) {
	const selectors = "discoverySelectors: [{matchLabels: {team: shop}}], "
	cluster := replaced(onStableTag.cluster(), `{defaultConfig: {"discoveryAddress": "istiod-old`,
		"{"+selectors+`defaultConfig: {"discoveryAddress": "istiod-old`)
	for i := range 40 {
		cluster = append(cluster, fmt.Sprintf(`{apiVersion: v1, kind: Service, metadata: {name: job-%d, namespace: batch},
  spec: {clusterIP: 10.96.1.%[1]d, ports: [{name: http, port: 80}]}}`, i+1))
	}
	expectVerdict(t, plugin.ExitOK,
		`grows by .* because of the settings in which revision new differs from old \(meshConfig.discoverySelectors\).*`+
			"How to limit the growth - Unless the difference is intended, give revision new the settings of revision old",
		"--base", writeMesh(t, cluster), "-f", changeFile(t, onStableTag, awaitingMove))
}

func TestVersionPreview(t *testing.T) {
	const filter = `{apiVersion: networking.istio.io/v1alpha3, kind: EnvoyFilter, metadata: {name: buffers, namespace: shop},
  spec: {configPatches: [{applyTo: CLUSTER, patch: {operation: MERGE, value: {per_connection_buffer_limit_bytes: 32768}},
    match: {proxy: {proxyVersion: '^1\.31'}}}]}}`
	base := writeMesh(t, append(onNewRevision.cluster(), filter))
	expectVerdict(t, plugin.ExitOK, "2 pods get the new proxy version.*MA2021.*shop/buffers", "--base", base, "--head-istio-version=1.32.0")
	expectVerdict(t, plugin.ExitOK, "^No difference", "--base", base, "--head-istio-version=1.31.1", "--fail-on=finding")
	expectVerdict(t, noVerdict, "Istio 1.33.0, which is outside the supported range", "--base", base, "--head-istio-version=1.33.0")

	beforeHarmfulMove := writeMesh(t, awaitingMove.with(func(m *upgradeMesh) { m.meshConfig = registryOnly }).cluster())
	expectVerdict(t, plugin.ExitOK, "2 pods get the new proxy version", "--base", beforeHarmfulMove, "--head-istio-version=1.32.0")

	future := replaced(onStableTag.cluster(), "pilot:1.31.0", "pilot:1.33.0")
	expectVerdict(t, noVerdict, "Istio 1.33.0", "--base", writeMesh(t, future), "-f", changeFile(t, onStableTag, awaitingMove))
}
