package plugin_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/mesh-audit/mesh-audit/plugin"
)

// validator follows the webhook configurations of Istio's base and istiod charts.
func validator(name, revision string) string {
	return fmt.Sprintf(`{apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingWebhookConfiguration,
  metadata: {name: %s, labels: {istio.io/rev: %s}}, webhooks: [{name: validation.istio.io, sideEffects: None, admissionReviewVersions: [v1],
    clientConfig: {service: {namespace: istio-system, name: istiod-%[2]s}}}]}`, name, revision)
}

func TestValidatorsOfRemovedRevision(t *testing.T) {
	cluster := awaitingMove.with(func(m *upgradeMesh) { m.running = "new" }).cluster()
	for _, revision := range bothRevisions.installed {
		cluster = append(cluster, validator("istio-validator-"+revision+"-istio-system", revision), fmt.Sprintf(
			`{apiVersion: v1, kind: Service, metadata: {name: istiod-%s, namespace: istio-system},
  spec: {selector: {app: istiod, istio.io/rev: %[1]s}, ports: [{name: https-webhook, port: 443, targetPort: 15017}]}}`, revision))
	}
	removeOld := func(defaultRevision string) []string {
		docs := append(slices.Clip(cluster), validator("istiod-default-validator", defaultRevision))
		return []string{"--base", writeMesh(t, docs), "--delete=deployment/istio-system/istiod-old"}
	}
	expectVerdict(t, plugin.ExitOK, "^No ", removeOld("new")...)
	expectVerdict(t, plugin.ExitYes, "istiod-default-validator", removeOld("old")...)
}

func labeled(revision string, more ...string) []string {
	return append(upgradeMesh{namespaceLabel: "istio.io/rev: " + revision}.manifests(), more...)
}

func revisionOperator(revision, settings string) string {
	return fmt.Sprintf(`{apiVersion: install.istio.io/v1alpha1, kind: IstioOperator, metadata: {name: mesh, namespace: istio-system},
  spec: {profile: minimal, revision: %s, tag: %s, meshConfig: {%s}}}`, revision, revisionVersions[revision], settings)
}

func aksConfig(revision, settings string) string {
	return `{apiVersion: v1, kind: ConfigMap, metadata: {name: istio-shared-configmap-` + revision +
		`, namespace: aks-istio-system}, data: {mesh: '{` + settings + `}'}}`
}

const (
	authorizer = "extensionProviders: [{name: gate, envoyExtAuthzHttp: {service: cart.shop.svc.cluster.local, port: 80}}]"
	gatePolicy = `{apiVersion: security.istio.io/v1, kind: AuthorizationPolicy, metadata: {name: gate, namespace: shop},
  spec: {selector: {matchLabels: {app: web}}, action: CUSTOM, provider: {name: gate}, rules: [{}]}}`
)

func TestInstallersKeepRevisions(t *testing.T) {
	oldOperator, newOperator, strictOperator := revisionOperator("old", ""), revisionOperator("new", ""), revisionOperator("new", registryOnly)
	sail := func(version, settings string) string { return sailInstallation(version, settings)[0] }
	const oldAKS, newAKS, oldSail, newSail = "asm-1-28", "asm-1-29", "default-v1-30-3", "default-v1-31-0"
	withoutWorkloads := func(revision string, more ...string) []string {
		return omitting(labeled(revision, append(more, gatePolicy)...), "kind: Deployment")
	}
	for _, c := range []struct {
		name       string
		base, head []string
		want       int
		pattern    string
	}{
		{"IstioOperator and label", labeled("old", oldOperator), labeled("new", newOperator), plugin.ExitOK, "2 proxies move"},
		{"harmful IstioOperator and label", labeled("old", oldOperator), labeled("new", strictOperator), plugin.ExitYes, "REGISTRY_ONLY"},
		{"IstioOperator alone", labeled("old", oldOperator), labeled("old", strictOperator), plugin.ExitOK, "^No new failures"},
		{"label after the IstioOperator", labeled("old", strictOperator), labeled("new", strictOperator), noVerdict, "Use --on"},
		{
			"harmful IstioOperator under a tag from elsewhere", labeled("stable", oldOperator), labeled("stable", strictOperator),
			plugin.ExitYes, "REGISTRY_ONLY",
		},
		{
			"IstioOperator is deleted", labeled("old", oldOperator, replaced([]string{newOperator}, "name: mesh", "name: next")[0]),
			labeled("old", newOperator), noVerdict, "revision old is removed",
		},
		{"last AKS label", labeled(oldAKS), labeled(newAKS), plugin.ExitOK, "2 proxies move from revision asm-1-28 to asm-1-29"},
		{"harmful AKS revision", labeled(oldAKS), labeled(newAKS, aksConfig(newAKS, registryOnly)), plugin.ExitYes, "REGISTRY_ONLY"},
		{"last AKS label with an assumed authorizer", labeled(oldAKS, gatePolicy), labeled(newAKS, gatePolicy), plugin.ExitOK, "move"},
		{
			"unused AKS configuration is deleted", withoutWorkloads(newAKS, aksConfig(oldAKS, authorizer), aksConfig(newAKS, authorizer)),
			withoutWorkloads(newAKS, aksConfig(newAKS, authorizer)), plugin.ExitOK, "^No ",
		},
		{
			"move loses an authorizer", withoutWorkloads(oldAKS, aksConfig(oldAKS, authorizer), aksConfig(newAKS, "")),
			withoutWorkloads(newAKS, aksConfig(oldAKS, authorizer), aksConfig(newAKS, "")), noVerdict, "authorization provider gate",
		},
		{
			"move keeps an authorizer", withoutWorkloads(oldAKS, aksConfig(oldAKS, authorizer), aksConfig(newAKS, authorizer)),
			withoutWorkloads(newAKS, aksConfig(oldAKS, authorizer), aksConfig(newAKS, authorizer)), plugin.ExitOK, "^No ",
		},
		{"Sail version", labeled(oldSail, sail("v1.30.3", "")), labeled(oldSail, sail("v1.31.0", "")), plugin.ExitOK, "must still move"},
		{"Sail label", labeled(oldSail, sail("v1.31.0", "")), labeled(newSail, sail("v1.31.0", "")), plugin.ExitOK, "^No "},
		{"Sail rollback", labeled(newSail, sail("v1.31.0", registryOnly)), labeled(oldSail, sail("v1.30.3", "")), plugin.ExitOK, "move"},
		{
			"harmful Sail version without workloads", omitting(labeled(oldSail, sail("v1.30.3", "")), "kind: Deployment"),
			omitting(labeled(oldSail, sail("v1.31.0", registryOnly)), "kind: Deployment"), noVerdict, "^INCOMPLETE",
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			expectVerdict(t, c.want, c.pattern, writeMesh(t, c.base), writeMesh(t, c.head))
		})
	}
}

func TestIstioOperatorUpgradeOnCluster(t *testing.T) {
	cluster := bothRevisions.with(func(m *upgradeMesh) { m.namespaceLabel = "istio.io/rev: old" })
	onlyOld := cluster.with(func(m *upgradeMesh) { m.installed = []string{"old"} })
	for settings, want := range map[string]int{"": plugin.ExitOK, registryOnly: plugin.ExitYes} {
		first := writeMesh(t, labeled("old", revisionOperator("old", "")))
		second := writeMesh(t, labeled("old", revisionOperator("new", settings)))
		third := writeMesh(t, labeled("new", revisionOperator("new", settings)))
		expectVerdict(t, plugin.ExitOK, "^No new failures", "--on", writeMesh(t, onlyOld.cluster()), "--base", first, "--head", second)
		expectVerdict(t, want, "2 proxies move", "--on", writeMesh(t, cluster.cluster()), "--base", second, "--head", third)
	}
}

// Istio 1.29.5 and 1.30.2 stopped ignoring the Gateways of other revisions (GWA-15).
func TestGatewayHandover(t *testing.T) {
	managed := gatewayOnTag("istio", "")
	deployedByHand := func(m upgradeMesh) []string {
		gateway := replaced(m.gatewayResources(), "gatewayClassName: istio",
			"gatewayClassName: istio, addresses: [{type: Hostname, value: edge.shop.svc.cluster.local}]")
		m.gateway = "injected"
		return append(omitting(m.manifests(), "networking.istio.io/v1, kind"), gateway...)
	}
	move := func(version string, manifests func(upgradeMesh) []string) []string {
		base, head := manifests(managed), manifests(managed.with(moveStableTag))
		return []string{writeMesh(t, replaced(base, "1.30.3", version)), writeMesh(t, replaced(head, "1.30.3", version))}
	}
	expectVerdict(t, plugin.ExitYes, "shop.example.com.*until the pods restart", move("1.30.1", deployedByHand)...)
	expectVerdict(t, plugin.ExitOK, "^No new failures", move("1.30.2", deployedByHand)...)
	expectVerdict(t, plugin.ExitOK, "Gateway shop/edge fail until its new pods are ready", move("1.30.1", upgradeMesh.manifests)...)
}
