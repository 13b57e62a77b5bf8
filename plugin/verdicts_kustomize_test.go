package plugin_test

import (
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

func application(name, path string) string {
	return "---\n{apiVersion: argoproj.io/v1alpha1, kind: Application, metadata: {name: " + name + ", namespace: argocd}, spec: {" +
		"syncPolicy: {automated: {prune: true}}, destination: {name: in-cluster}, " +
		"source: {repoURL: 'https://git.example.com/deploy.git', path: " + path + "}}}\n"
}

// A patch of a remote base is classified by its fields, and concerns only the bases of its own kustomization.
func TestVerdictsForPatchesOfRemoteBases(t *testing.T) {
	const patch, kustomization = "apps/wiki/patch.yaml", "apps/wiki/kustomization.yaml"
	base := storefront.with(repository{
		"wiki-route.yaml":              publicRoute("docs/wiki", "wiki.example.com", "wiki"),
		"apps/kustomization.yaml":      "resources: [wiki, jobs]",
		"apps/jobs/kustomization.yaml": "{namespace: jobs, resources: ['https://git.invalid/jobs'], namePrefix: a-}",
		kustomization: "namespace: docs\nresources: ['https://git.invalid/wiki']\npatches:\n- path: patch.yaml\n" +
			"- {target: {kind: Deployment, name: wiki}, patch: '- {op: replace, path: /spec/template/spec/containers/0/image, value: v1}'}\n",
		patch: "{apiVersion: apps/v1, kind: Deployment, metadata: {name: wiki}, spec: {replicas: 1, " +
			"template: {spec: {serviceAccountName: wiki, containers: [{name: app, image: v1}]}}}}",
	})
	const secret = "\n---\n{apiVersion: v1, kind: Secret, metadata: {name: wiki}, stringData: {token: MARKER}}"
	checkVerdicts(t, verdictCases{
		"image":                 {[]repository{base, base.edited(t, patch, "image: v1", "image: v2")}, passes},
		"image in a JSON patch": {[]repository{base, base.edited(t, kustomization, "value: v1", "value: v2")}, passes},
		"Secret":                {[]repository{base, base.with(repository{patch: base[patch] + secret})}, passes},
		"another base":          {[]repository{base, base.edited(t, "apps/jobs/kustomization.yaml", "a-", "b-")}, passes},
		"service account":       {[]repository{base, base.edited(t, patch, "AccountName: wiki", "AccountName: docs")}, noVerdict},
		"no replicas":           {[]repository{base, base.edited(t, patch, "replicas: 1", "replicas: 0")}, noVerdict},
		"deleted workload":      {[]repository{base, base.edited(t, patch, "{apiVersion", "{$patch: delete, apiVersion")}, noVerdict},
		"port in a JSON patch":  {[]repository{base, base.edited(t, kustomization, "0/image", "0/ports/0/name")}, noVerdict},
		"prefix in a parent":    {[]repository{base, base.edited(t, "apps/kustomization.yaml", "]", "]\nnamePrefix: a-")}, noVerdict},
	})
}

// While a build fails, the cluster keeps everything that the last successful build deployed.
func TestVerdictsForRepairedBuilds(t *testing.T) {
	const kustomization = "shop/kustomization.yaml"
	valid := storefront.with(repository{
		"cart.yaml": "", "argo.yaml": application("cart", "shop"), "shop/cart.yaml": storefront["cart.yaml"],
		kustomization: "resources: [cart.yaml]",
	})
	broken := valid.with(repository{kustomization: "resources: [cart.yaml, typo.yaml]", "shop/cart.yaml": appWithService("shop/basket")})
	shared := valid.with(repository{
		"argo.yaml":                  valid["argo.yaml"] + application("staging", "staging"),
		"staging/kustomization.yaml": "{namespace: staging, resources: [../shop]}",
	})
	brokenOverlay := shared.edited(t, "staging/kustomization.yaml", "../shop", "../shop, typo.yaml")
	renamed := repository{"shop/cart.yaml": appWithService("shop/basket")}
	grown := brokenOverlay.with(repository{"shop/cart.yaml": valid["shop/cart.yaml"] + renamed["shop/cart.yaml"]})
	early := storefront.with(repository{"argo.yaml": application("search", "search")})
	checkVerdicts(t, verdictCases{
		"revert":                         {[]repository{valid, broken, valid}, passes},
		"repair releases a removal":      {[]repository{valid, broken, broken.with(repository{kustomization: valid[kustomization]})}, breaks},
		"shared base was edited earlier": {[]repository{shared, brokenOverlay, brokenOverlay.with(renamed), shared.with(renamed)}, passes},
		"shared base is edited too":      {[]repository{shared, brokenOverlay, grown, shared}, breaks},
		"missing path is added": {
			[]repository{storefront, early, early.with(repository{"search/all.yaml": appWithService("shop/search")})}, passes},
	})
}

func TestVerdictsForUnknownServices(t *testing.T) {
	wiki := storefront.with(repository{"wiki-route.yaml": publicRoute("docs/wiki", "wiki.example.com", "wiki")})
	multicluster := storefront.with(repository{"istio.yaml": "{apiVersion: install.istio.io/v1alpha1, kind: IstioOperator, " +
		"metadata: {name: istio, namespace: istio-system}, spec: {profile: minimal, " +
		"meshConfig: {defaultConfig: {proxyMetadata: {ISTIO_META_DNS_CAPTURE: 'true'}}}, " +
		"values: {global: {meshID: mesh, network: east, multiCluster: {clusterName: east}}}}}"})
	unusedPort := meshtest.GatewayWorkload("edge/internal") +
		meshtest.Object("Service", "edge/internal", "selector: {app: internal}", "ports: [{name: tls, port: 8443}]")
	subset := wiki.edited(t, "wiki-route.yaml", "host: wiki,", "host: wiki, subset: v1,")
	rule := meshtest.Object("DestinationRule", "docs/wiki", "host: wiki", "subsets: [{name: v1, labels: {version: v1}}]")
	isolated := wiki.with(repository{"deny.yaml": meshtest.Object("NetworkPolicy", "docs/deny", "podSelector: {}")})
	otherPods := isolated.edited(t, "deny.yaml", "{}", "{matchExpressions: [{key: app, operator: In, values: [db]}]}")
	sidecar := meshtest.Object("Sidecar", "docs/default", "egress: [{hosts: [./*]}]")
	blocking := meshtest.Object("Sidecar", "docs/default", "egress: [{hosts: [./*]}], outboundTrafficPolicy: {mode: REGISTRY_ONLY}")
	admit := meshtest.Object("NetworkPolicy", "docs/admit", "podSelector: {matchLabels: {app: wiki}}", "ingress: [{}]")
	patched := wiki.with(repository{"wiki.yaml": strings.Replace(remoteRelease("docs/wiki", "{}"), "values: {}",
		"postRenderers: [{kustomize: {patches: [{patch: '{kind: Deployment, metadata: {name: wiki}, "+
			"spec: {template: {spec: {priorityClassName: a}}}}'}]}}]", 1)})
	checkVerdicts(t, verdictCases{
		"subset, new timeout":           {[]repository{subset, subset.edited(t, "wiki-route.yaml", "10s", "20s")}, passes},
		"subset, route deleted":         {[]repository{subset, storefront}, breaks},
		"another subset":                {[]repository{subset, subset.edited(t, "wiki-route.yaml", "subset: v1", "subset: v2")}, noVerdict},
		"first subset":                  {[]repository{wiki, subset}, noVerdict},
		"DestinationRule is added":      {[]repository{subset, subset.with(repository{"rule.yaml": rule})}, passes},
		"DestinationRule is deleted":    {[]repository{subset.with(repository{"rule.yaml": rule}), subset}, breaks},
		"first NetworkPolicy":           {[]repository{wiki, isolated}, noVerdict},
		"second NetworkPolicy":          {[]repository{isolated, isolated.with(repository{"admit.yaml": admit})}, passes},
		"NetworkPolicy for other pods":  {[]repository{otherPods, otherPods.with(repository{"admit.yaml": admit})}, noVerdict},
		"last NetworkPolicy is deleted": {[]repository{isolated, wiki}, passes},
		"Sidecar":                       {[]repository{wiki, wiki.with(repository{"sidecar.yaml": sidecar})}, passes},
		"Sidecar, REGISTRY_ONLY":        {[]repository{wiki, wiki.with(repository{"sidecar.yaml": blocking})}, noVerdict},
		"post-renderer, scheduling":     {[]repository{patched, patched.edited(t, "wiki.yaml", "ClassName: a", "ClassName: b")}, passes},
		"post-renderer, identity":       {[]repository{patched, patched.edited(t, "wiki.yaml", "priorityClass", "serviceAccount")}, noVerdict},
		"route drops its port":          {[]repository{wiki, wiki.edited(t, "wiki-route.yaml", ", port: {number: 80}", "")}, noVerdict},
		"new Service with a dead port":  {[]repository{multicluster, multicluster.with(repository{"internal.yaml": unusedPort})}, passes},
	})
}
