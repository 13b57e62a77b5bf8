package plugin_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

func ambientWorkloads() (workloads string) {
	for _, app := range []string{"web", "cart", "next"} {
		workloads += meshtest.Workload{Name: "shop/" + app}.String() +
			meshtest.Object("Service", "shop/"+app, "selector: {app: "+app+"}", "ports: [{name: http, port: 80, targetPort: 8080}]")
	}
	return workloads
}

func istioOperator(settings string) string {
	return "---\napiVersion: install.istio.io/v1alpha1\nkind: IstioOperator\nspec: {profile: ambient, tag: 1.31.0, " + settings + "}\n"
}

// TestAmbientInstallation follows Istio's cni and ztunnel charts, and cni/pkg/nodeagent.
func TestAmbientInstallation(t *testing.T) {
	helm := func(chart, values string) string {
		return "---\napiVersion: helm.toolkit.fluxcd.io/v2\nkind: HelmRelease\nmetadata: {name: " + chart + ", namespace: istio-system}\n" +
			"spec: {chart: {spec: {chart: " + chart + ", version: 1.31.0, sourceRef: {kind: HelmRepository, name: istio}}}, " +
			"values: {" + values + "}}\n"
	}
	sail := func(kind string) string {
		return "---\napiVersion: sailoperator.io/v1\nkind: " + kind + "\nmetadata: {name: default}\nspec: {version: v1.31.0, profile: ambient}\n"
	}
	const profile = "profile: ambient"
	sidecars, ambient := meshtest.Namespaces("shop"), meshtest.Namespace("shop", meshtest.Ambient)
	istiod, cni, ztunnel, operator := helm("istiod", profile), helm("cni", profile), helm("ztunnel", ""), istioOperator("")
	all, canary := istiod+cni+ztunnel, helm("istiod", profile+", revision: canary")
	beside := strings.Replace(canary, "name: istiod", "name: canary", 1)
	movedZtunnel := helm("ztunnel", "revision: canary")
	selectors := func(label string) string {
		return istioOperator("values: {cni: {ambient: {enablementSelectors: [{namespaceSelector: {matchLabels: {" + label + "}}}]}}}")
	}
	egress := meshtest.Waypoint("shop/waypoint") +
		meshtest.Labeled(meshtest.Object("ServiceEntry", "shop/api", "hosts: [api.example.net]", "resolution: DNS",
			"ports: [{name: http, number: 80, protocol: HTTP}]"), meshtest.UseWaypoint) +
		meshtest.Object("AuthorizationPolicy", "shop/api", "targetRefs: [{group: networking.istio.io, kind: ServiceEntry, name: api}]",
			"rules: [{to: [{operation: {methods: [GET]}}]}]")
	revision := func(name string) string { return meshtest.Waypoint("shop/waypoint", "istio.io/rev: "+name) }

	for name, c := range map[string]ambientChange{
		"install":           {base: istiod + sidecars, head: all + ambient},
		"upgrade":           {base: all, head: strings.ReplaceAll(all, "1.31.0", "1.31.1"), both: ambient},
		"log level":         {base: ztunnel, head: helm("ztunnel", "logLevel: debug"), both: istiod + cni + ambient},
		"new revision":      {base: ztunnel, head: beside + movedZtunnel, both: istiod + cni + ambient},
		"other installer":   {base: operator, head: all, both: ambient},
		"unused":            {base: all, head: istiod, both: sidecars},
		"other exclusion":   {base: operator, head: istioOperator("values: {cni: {excludeNamespaces: [other]}}"), both: ambient},
		"matching selector": {base: operator, head: selectors("kubernetes.io/metadata.name: shop"), both: ambient},
		"waypoint revision": {head: revision("canary"), both: all + beside + ambient},

		"no ztunnel":       {base: all, head: istiod + cni, both: ambient, gates: "incomplete"},
		"no Sail ztunnel":  {base: sail("ZTunnel"), both: sail("Istio") + sail("IstioCNI") + ambient, gates: "incomplete"},
		"ztunnel disabled": {base: operator, head: istioOperator("components: {ztunnel: {enabled: false}}"), both: ambient, gates: "incomplete"},
		"no CNI":           {base: all, head: istiod + ztunnel, both: ambient, gates: "incomplete"},
		"wrong address":    {base: ztunnel, head: helm("ztunnel", "xdsAddress: 'x:15012'"), both: istiod + cni + ambient, gates: "incomplete"},
		"old revision":     {base: istiod, head: canary, both: cni + ztunnel + ambient, gates: "incomplete"},
		"early removal":    {base: all, head: canary + cni + movedZtunnel, both: ambient, gates: "incomplete"},
		"unknown revision": {head: revision("canary"), both: all + ambient, gates: "incomplete"},

		"CNI profile":  {base: cni, head: helm("cni", ""), both: istiod + ztunnel + ambient, gates: "lost"},
		"migration":    {base: sidecars, head: ambient, both: istiod + helm("cni", ""), gates: "lost"},
		"excluded":     {base: operator, head: istioOperator("values: {cni: {excludeNamespaces: [shop]}}"), both: ambient, gates: "lost"},
		"not selected": {base: operator, head: selectors("mesh: ambient"), both: ambient, gates: "lost"},
		"DNS capture": {
			base: cni, head: helm("cni", profile+", ambient: {dnsCapture: false}"), both: istiod + ztunnel + ambient + egress, gates: "admitted",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			write(t, "base.yaml", c.base+c.both+ambientWorkloads())
			write(t, "head.yaml", c.head+c.both+ambientWorkloads())
			c.checkDiff(t)
		})
	}
}

// TestAmbientOverlays applies changes to a snapshot, whose pods already run.
func TestAmbientOverlays(t *testing.T) {
	sidecars, ambient := meshtest.Namespaces("shop"), meshtest.Namespace("shop", meshtest.Ambient)
	operator, gateway := istioOperator(""), meshtest.Waypoint("shop/waypoint")
	behindWaypoint := operator + meshtest.Namespace("shop", meshtest.Ambient, meshtest.UseWaypoint) +
		meshtest.Object("AuthorizationPolicy", "shop/only", "selector: {matchLabels: {app: cart}}",
			"rules: [{from: [{source: {principals: [cluster.local/ns/shop/sa/waypoint]}}]}]")
	annotated := func(annotation string) string { return meshtest.Annotated(gateway, annotation) }
	const parameters = "infrastructure: {parametersRef: {group: '', kind: ConfigMap, name: size}}"
	replicas := func(n string) string {
		return strings.Replace(gateway, "listeners:", parameters+", listeners:", 1) +
			"---\napiVersion: v1\nkind: ConfigMap\nmetadata: {name: size, namespace: shop}\ndata: {deployment: 'spec: {replicas: " + n + "}'}\n"
	}
	noZtunnel := istioOperator("components: {ztunnel: {enabled: false}}")
	mistyped := meshtest.Namespace("shop", "istio.io/dataplane-mode: Ambient")
	strict := meshtest.Object("PeerAuthentication", "shop/mtls", "mtls: {mode: STRICT}")
	for name, c := range map[string]ambientChange{
		"migration":           {base: sidecars, head: ambient, both: operator + strict},
		"rollback":            {base: ambient, head: sidecars, both: operator + strict},
		"unchanged CNI":       {base: operator, head: operator, both: ambient + strict},
		"waypoint annotation": {base: gateway, head: annotated("example.istio.io/owner: shop"), both: behindWaypoint},
		"waypoint replicas":   {base: replicas("1"), head: replicas("2"), both: behindWaypoint},

		"istiod not ambient": {base: sidecars, head: ambient, both: strings.Replace(operator, "ambient", "minimal", 1), gates: "lost"},
		"mistyped label":     {base: sidecars, head: mistyped, both: operator, gates: "lost"},
		"CNI exclusion":      {base: operator, head: istioOperator("values: {cni: {excludeNamespaces: [shop]}}"), both: ambient, gates: "lost"},
		"no ztunnel":         {base: operator, head: noZtunnel, both: ambient, gates: "incomplete"},
		"waypoint identity":  {base: gateway, head: annotated("gateway.istio.io/service-account: other"), both: behindWaypoint, gates: "lost"},
		"no waypoint pods":   {base: replicas("1"), head: replicas("0"), both: behindWaypoint, gates: "lost"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			write(t, "base.yaml", c.base)
			write(t, "head.yaml", c.head)
			write(t, "mesh.yaml", c.base+c.both+ambientWorkloads())
			if status, _, errs := run(t, "snapshot", "-f", "mesh.yaml", "-o", "mesh.snap"); status != 0 {
				t.Fatal(errs)
			}
			c.checkDiff(t, "--on mesh.snap")
		})
	}
}

// TestAmbientPartialRepositories covers repositories that lack a namespace's manifest or its workloads.
func TestAmbientPartialRepositories(t *testing.T) {
	workloads, gateway := ambientWorkloads(), meshtest.Waypoint("shop/waypoint")
	using := func(service, waypoint string) string {
		plain := meshtest.Object("Service", "shop/"+service, "selector: {app: "+service+"}", "ports: [{name: http, port: 80, targetPort: 8080}]")
		return strings.Replace(workloads, plain, meshtest.Labeled(plain, "istio.io/use-waypoint: "+waypoint), 1)
	}
	onlyWeb := meshtest.Object("AuthorizationPolicy", "shop/web", "selector: {matchLabels: {app: cart}}",
		"rules: [{from: [{source: {principals: [cluster.local/ns/shop/sa/web]}}]}]")
	onlyGet := gateway + meshtest.Object("AuthorizationPolicy", "shop/get", "targetRefs: [{group: '', kind: Service, name: cart}]",
		"rules: [{to: [{operation: {methods: [GET]}}]}]")
	platform := istioOperator("") + meshtest.Namespaces("old") + meshtest.Workload{Name: "old/portal"}.String()
	strict := meshtest.Object("PeerAuthentication", "istio-system/mtls", "mtls: {mode: STRICT}")
	sidecars, ambient := meshtest.Namespaces("shop"), meshtest.Namespace("shop", meshtest.Ambient)
	for name, c := range map[string]ambientChange{
		"first waypoint":    {base: workloads, head: using("cart", "waypoint") + gateway, both: onlyWeb, gates: "lost"},
		"second waypoint":   {base: workloads, head: using("next", "other") + meshtest.Waypoint("shop/other"), both: onlyGet},
		"redundant label":   {base: workloads, head: using("next", "waypoint"), both: onlyGet},
		"mesh-wide STRICT":  {base: sidecars, head: ambient, both: platform + strict, gates: "incomplete"},
		"leaves the mesh":   {base: ambient, head: meshtest.Namespace("shop"), both: platform, gates: "incomplete"},
		"another namespace": {head: ambient, both: platform + strict},
	} {
		t.Run(name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			write(t, "base.yaml", c.base+c.both)
			write(t, "head.yaml", c.head+c.both)
			c.checkDiff(t)
		})
	}
}

func TestMigrationFromRegistryOnlyIsIncomplete(t *testing.T) {
	both := ambientWorkloads() + meshtest.MeshConfig("outboundTrafficPolicy: {mode: REGISTRY_ONLY}")
	t.Chdir(t.TempDir())
	write(t, "base.yaml", meshtest.Namespaces("shop")+both)
	write(t, "head.yaml", meshtest.Namespace("shop", meshtest.Ambient)+both)
	d := reportOf[result.Diff](t, "diff base.yaml head.yaml --fail-on lost")
	isExpected := func(r result.DiffReason) bool {
		return r.Decides && strings.Contains(r.Text, "does not enforce REGISTRY_ONLY")
	}
	if d.Result != result.GateIncomplete || !slices.ContainsFunc(d.Reasons, isExpected) {
		t.Errorf("got %s, for the reasons %v", d.Result, d.Reasons)
	}
}
