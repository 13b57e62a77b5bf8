package e2e

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// The revisions of the manual. Both run the same pilot-discovery, and differ in the version of their images.
const (
	oldRevision = "1-30"
	newRevision = "1-31"
)

// upgrade is a user who follows "Check an upgrade" in docs/diff.md.
type upgrade struct {
	*revisionCluster
	moveCheck, removalCheck string // the manual's commands
	files                   int    // numbers the saved files
}

// TestUpgrade runs the manual's commands at each step of a canary upgrade with a rollback. In between, it edits settings that take effect
// only when pods restart, and compares each predicted verdict with that of snapshots from before and after a real restart.
// A wrong verdict does not end the test.
func TestUpgrade(t *testing.T) {
	t.Parallel()
	u := &upgrade{}
	u.moveCheck, u.removalCheck = upgradeCommands(t)
	u.revisionCluster = startRevisionCluster(t)
	u.installOldRevision()
	u.change("install the new revision", istiodRelease(newRevision))
	u.startRevision(newRevision)
	u.expect("remove the revision of the tag", u.removalCheck, 1)

	before := u.snapshot()
	u.moveTag(newRevision)
	u.expect("remove the old revision before the restart", u.removalCheck, blocks, "shop/web")
	u.restart(usualProxy(newRevision))
	u.expect("the real upgrade", compareSnapshots(before, u.snapshot()), 0)
	before = u.snapshot()
	u.rollBack()
	u.expect("the real rollback", compareSnapshots(before, u.snapshot()), 0)

	for _, e := range revisionEdits {
		u.moveTag(newRevision)
		u.compareWithRestart(e)
		u.rollBack()
		u.change("undo "+e.name, istiodRelease(newRevision))
	}
	u.moveTag(newRevision)
	u.restart(usualProxy(newRevision))
	for _, e := range proxyEdits {
		u.compareWithRestart(e)
		u.compareWithRestart(restartEdit{name: "undo " + e.name, change: e.undo, proxy: usualProxy(newRevision)})
	}
	u.removeOldRevision()
}

// upgradeCommands returns the commands of the manual, so that a new command there needs a step here.
func upgradeCommands(t *testing.T) (moveCheck, removalCheck string) {
	section := pageSection(t, "diff.md", "Check an upgrade")
	commands := commandsIn(strings.NewReplacer("|\n", "|", "\\\n", "").Replace(section))
	if len(commands) != 2 || !strings.Contains(commands[0], newRevision) || !strings.Contains(commands[1], oldRevision) {
		t.Fatalf("want one command for the move to %s, and one for the removal of %s: %q", newRevision, oldRevision, commands)
	}
	return commands[0], commands[1]
}

// clusterChange has one script that prints the manifests of a change, and one that makes the change.
type clusterChange struct{ render, apply string }

func helmRelease(name, chart, namespace string, values ...string) clusterChange {
	args := fmt.Sprintf(`%s "$CHARTS/%s" -n %s --set-string %s`, name, chart, namespace, strings.Join(values, ","))
	return clusterChange{render: "helm template " + args, apply: "helm upgrade --install --create-namespace " + args}
}

func baseRelease(defaultRevision string) clusterChange {
	return helmRelease("istio-base", "base", "istio-system", "defaultRevision="+defaultRevision)
}

const proxyMetadata = "meshConfig.defaultConfig.proxyMetadata."

// bareIstiodRelease lacks DNS proxying, which the mesh needs.
func bareIstiodRelease(revision string, values ...string) clusterChange {
	version := strings.ReplaceAll(revision, "-", ".") + ".0"
	values = append(values, "revision="+revision, "global.tag="+version)
	return helmRelease("istiod-"+revision, "istio-control/istio-discovery", "istio-system", values...)
}

func istiodRelease(revision string, values ...string) clusterChange {
	return bareIstiodRelease(revision, append(values, proxyMetadata+dnsCapture+"=true")...)
}

func usualProxy(revision string) injection { return injection{revision: revision, dnsCapture: "true"} }

func shopProxyConfig(variables string) clusterChange {
	render := "echo ---; echo '{apiVersion: networking.istio.io/v1beta1, kind: ProxyConfig, metadata: {name: shop, namespace: shop}, " +
		"spec: {environmentVariables: {" + variables + "}}}'"
	return clusterChange{render: render, apply: "(" + render + ") | kubectl apply -f -"}
}

// restartEdit is a change that reaches the running pods only when they restart.
type restartEdit struct {
	name         string
	change, undo clusterChange
	proxy        injection // of the restarted pods
	lostHost     string    // empty if the edit is harmless
}

// revisionEdits change the new revision while the pods await their move to it.
var revisionEdits = []restartEdit{
	{
		name:     "REGISTRY_ONLY in the new revision",
		change:   istiodRelease(newRevision, "meshConfig.outboundTrafficPolicy.mode=REGISTRY_ONLY"),
		proxy:    usualProxy(newRevision),
		lostHost: "*", // any host outside the registry
	},
	{
		name:   "access logs in the new revision",
		change: istiodRelease(newRevision, "meshConfig.accessLogFile=/dev/stdout"),
		proxy:  usualProxy(newRevision),
	},
}

// proxyEdits change the settings that the injector copies into pods.
var proxyEdits = []restartEdit{
	{
		name:     "no DNS proxying in defaultConfig",
		change:   bareIstiodRelease(newRevision),
		undo:     istiodRelease(newRevision),
		proxy:    injection{revision: newRevision},
		lostHost: "users.db.example",
	},
	{
		name:   "a certificate lifetime in defaultConfig",
		change: istiodRelease(newRevision, proxyMetadata+secretTTL+"=12h"),
		undo:   istiodRelease(newRevision),
		proxy:  injection{revision: newRevision, dnsCapture: "true", secretTTL: "12h"},
	},
	{
		name:     "no DNS proxying in a ProxyConfig",
		change:   shopProxyConfig(dnsCapture + `: "false"`),
		undo:     shopProxyConfig(""),
		proxy:    injection{revision: newRevision, dnsCapture: "false"},
		lostHost: "users.db.example",
	},
	{
		name:   "a certificate lifetime in a ProxyConfig",
		change: shopProxyConfig(secretTTL + ": 12h"),
		undo:   shopProxyConfig(""),
		proxy:  injection{revision: newRevision, dnsCapture: "true", secretTTL: "12h"},
	},
}

func (u *upgrade) installOldRevision() {
	u.run(baseRelease(oldRevision).apply)
	u.run(istiodRelease(oldRevision).apply)
	u.startRevision(oldRevision)
	u.run("istioctl tag set stable --revision " + oldRevision)
	mesh := filepath.Join(root, "e2e", "testdata", "upgrade.yaml")
	u.kubectl("apply", "-f", mesh)
	u.run(helmRelease("ingress", "gateway", "edge", "revision=stable").apply)
	// istiod allocates these addresses, which DNS proxying needs.
	u.run("kubectl wait serviceentries --all -n shop --for=jsonpath={.status.addresses} --timeout=3m")
	u.restart(usualProxy(oldRevision)) // the first pods can be older than the API server's copy of the tag
}

func (u *upgrade) moveTag(revision string) {
	u.Helper()
	u.expect("move the tag to "+revision, strings.ReplaceAll(u.moveCheck, newRevision, revision), 0, "4 proxies move")
	u.run("istioctl tag set stable --overwrite --revision " + revision)
	u.settle()
}

func (u *upgrade) rollBack() {
	u.Helper()
	u.moveTag(oldRevision)
	u.restart(usualProxy(oldRevision))
}

func (u *upgrade) removeOldRevision() {
	u.expect("remove the revision of the default validator", u.removalCheck, blocks, "istiod-default-validator")
	u.change("move the default validator", baseRelease(newRevision))
	before := u.snapshot()
	u.expect("remove the old revision", u.removalCheck, 0)
	u.run("helm uninstall istiod-" + oldRevision + " -n istio-system")
	u.istiods[oldRevision].stop()

	// The cluster must still validate resources and inject pods.
	u.run(shopProxyConfig(secretTTL + ": 6h").apply)
	u.run("kubectl delete proxyconfig shop -n shop")
	u.restart(usualProxy(newRevision))
	u.expect("the real removal", compareSnapshots(before, u.snapshot()), 0)
	u.expect("the configuration that istiod sends", "kubectl mesh-audit verify --xds "+u.istiods[newRevision].xds, 0)
}

// change makes a change that must pass.
func (u *upgrade) change(name string, c clusterChange) {
	u.Helper()
	u.expect(name, u.preview(c), 0)
	u.run(c.apply)
}

// compareWithRestart requires the prediction for an edit, and the comparison of real snapshots, to report the same lost requests.
func (u *upgrade) compareWithRestart(e restartEdit) {
	u.Helper()
	status := 0
	if e.lostHost != "" {
		status = 1
	}
	before := u.snapshot()
	preview := u.preview(e.change)
	u.expect(e.name, preview, status)
	predicted := u.lostHosts(preview)
	u.run(e.change.apply)
	u.restart(e.proxy)
	comparison := compareSnapshots(before, u.snapshot())
	u.expect(e.name+", after the real restart", comparison, status)
	actual := u.lostHosts(comparison)
	if !slices.Equal(predicted, actual) || e.lostHost != "" && !slices.Contains(actual, e.lostHost) {
		u.Errorf("%s: the lost hosts are %q in the prediction and %q after the real restart, want %q", e.name, predicted, actual, e.lostHost)
	}
}

func (u *upgrade) lostHosts(diff string) []string {
	hosts := strings.Fields(u.try(diff + ` -o 'jsonpath={.calls[?(@.fate=="fails")].host}'`).stdout)
	slices.Sort(hosts)
	return slices.Compact(hosts)
}

// preview saves the manifests of a change, and returns the command that checks them against the cluster.
func (u *upgrade) preview(c clusterChange) string {
	u.files++
	file := fmt.Sprintf("%02d.yaml", u.files)
	u.run("(" + c.render + ") > " + file)
	return "kubectl mesh-audit diff -f " + file + " --fail-on lost"
}

func (u *upgrade) snapshot() string {
	u.files++
	file := fmt.Sprintf("%02d.snap", u.files)
	u.run("kubectl mesh-audit snapshot -o " + file)
	return file
}

func compareSnapshots(before, after string) string {
	return "kubectl mesh-audit diff " + before + " " + after + " --fail-on lost"
}

// blocks stands for the exit codes of BREAKING and INCOMPLETE.
const blocks = -1

// expect checks the exit code of a command, and that its report contains some texts.
func (u *upgrade) expect(step, script string, status int, texts ...string) {
	u.Helper()
	o := u.try(script)
	output := o.stderr + o.stdout
	isBlocked := o.status == 1 || o.status == 3
	hasStatus := o.status == status || status == blocks && isBlocked
	if !hasStatus || slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(output, text) }) {
		u.Errorf("%s: exit code %d, want %d and %q\n$ %s\n%s", step, o.status, status, texts, script, output)
		return
	}
	u.Logf("%s\n$ %s\n%.300s", step, script, output)
}
