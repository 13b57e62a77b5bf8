package plugin_test

import (
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

// outputOf runs a command on manifests, and returns its standard output in one line.
func outputOf(t *testing.T, manifests string, args ...string) string {
	t.Helper()
	_, out, _ := run(t, append(args, "-f", saveText(t, "mesh.yaml", manifests))...)
	return strings.Join(strings.Fields(out), " ")
}

// A running pod shows that the input is a complete cluster.
const runningPod = `---
{apiVersion: v1, kind: Pod, metadata: {name: dns, namespace: kube-system}, spec: {containers: [{name: dns, image: dns}]},
  status: {phase: Running, podIP: 10.1.0.1}}
`

func TestNamesakeIsUniqueAndInTheSameEnvironment(t *testing.T) {
	for name, c := range map[string]struct {
		namespace string
		servers   []string
		want      string
	}{
		"only Service with that name": {"shop", []string{"library/web"}, `host: web\.library\.`},
		"from an environment":         {"prod", []string{"library/web"}, `host: web\.library\.`},
		"two Services":                {"shop", []string{"library/web", "blog/web"}, `!web\.(library|blog)`},
		"named like an environment":   {"prod", []string{"dev/web"}, `!web\.dev`},
		"same application":            {"shop-qa", []string{"shop/web"}, `!web\.shop\.`},
		"same other Services":         {"blue", []string{"green/web", "green/cart", "blue/cart"}, `!web\.green`},
	} {
		t.Run(name, func(t *testing.T) {
			mesh := runningPod + meshtest.Namespaces(c.namespace) + httpServer(c.namespace+"/client") +
				meshtest.Object("VirtualService", c.namespace+"/client", "hosts: [client], http: [{route: [{destination: {host: web}}]}]")
			for _, server := range c.servers {
				if namespace, app, _ := strings.Cut(server, "/"); app == "web" {
					mesh += meshtest.Namespaces(namespace)
				}
				mesh += httpServer(server)
			}
			expectText(t, outputOf(t, mesh, "lint"), `MA1003`, c.want)
			expectText(t, outputOf(t, mesh, "explain", c.namespace+"/client", "http://web."+c.namespace), strings.TrimPrefix(c.want, "host: "))
		})
	}
}

func TestEqualLabelValueNeedsSimilarKey(t *testing.T) {
	app := meshtest.Workload{Name: "shop/orders", Labels: `sidecar.istio.io/inject: "true"`}.String()
	service := func(name, selector string) string {
		return meshtest.Object("Service", "shop/"+name, "selector: {"+selector+"}, ports: [{name: http, port: 80}]")
	}
	for manifest, want := range map[string]string{
		service("db", "cnpg.io/cluster: orders"):                         `!MA1015`,
		service("solver", `acme.cert-manager.io/http01-solver: "true"`):  `!MA1015`,
		service("api", "app.kubernetes.io/name: orders"):                 `error\[MA1015\].*selector: \{app: "orders"\}`,
		service("api", "ap: orders"):                                     `error\[MA1015\].*selector: \{app: "orders"\}`,
		service("api", "app: odrers"):                                    `error\[MA1015\].*selector: \{app: "orders"\}`,
		service("orders", "role: primary"):                               `warning\[MA1015\].*The workload is assumed to be absent`,
		service("orders", "role: primary") + meshtest.Namespaces("shop"): `error\[MA1015\]`,
	} {
		expectText(t, outputOf(t, app+manifest, "lint"), want)
	}
}

func TestExplainNamesWorkloadSelector(t *testing.T) {
	mesh := meshtest.Namespaces("apps") + httpServer("apps/client") + meshtest.Object("ServiceEntry", "apps/ledger",
		"hosts: [ledger.example], resolution: STATIC, ports: [{name: http, number: 80, protocol: HTTP}]",
		"workloadSelector: {labels: {role: books}}")
	for entry, want := range map[string]string{
		"address: 192.0.2.4, labels: {role: books}":  `!workloadSelector`,
		"address: 192.0.2.4, labels: {role: other}":  `no pod or WorkloadEntry in namespace apps matches the workloadSelector role=books`,
		"address: vm.example, labels: {role: books}": `WorkloadEntry machine matches the workloadSelector role=books, but has no IP address`,
	} {
		manifests := mesh + meshtest.Object("WorkloadEntry", "apps/machine", entry)
		expectText(t, outputOf(t, manifests, "explain", "apps/client", "http://ledger.example"), want, `!no endpoint has port`)
	}
}

func TestScopeMentionsLint(t *testing.T) {
	for _, args := range [][]string{{"--demo"}, {"--demo", "--all"}, {"--demo", "-o", "wide"}, {"-f", "../examples/mesh"}} {
		_, out, _ := run(t, append([]string{"scope"}, args...)...)
		if n := strings.Count(out, "run lint.") + strings.Count(out, "mesh-audit lint"); n != 1 {
			t.Errorf("%v mentions lint %d times:\n%s", args, n, out)
		}
	}
	large := writeMesh(t, append(teamMesh("none"), banks(300, "")))
	_, out, _ := run(t, "scope", "-f", large)
	expectText(t, out, `run lint\.\nTo reduce this`)
}

func TestExclusionNeedsNoImport(t *testing.T) {
	base := newStore()
	for hosts, want := range map[string]string{
		"'*/*', '~billing/*'":        `Next: Remove or narrow the ~ exclusion in Sidecar store/default`,
		"./*, tools/*, '~billing/*'": `Next: Remove or narrow the ~ exclusion in Sidecar store/default`,
		"./*, tools/*, '~edge/*'":    `Next: Import these hosts.* fix:`,
	} {
		sidecar := storeEdit{"Sidecar store/default", "egress: [{hosts: [" + hosts + "]}]"}
		expectText(t, storeText(t, base, base.with(sidecar), "--fail-on", "lost"), `detail: Sidecar store/default`, want)
	}
}

func TestExclusionIsNoMistypedImport(t *testing.T) {
	mesh := meshtest.Namespaces("shop", "data") + httpServer("shop/web") + httpServer("data/store") +
		meshtest.Object("Sidecar", "shop/default", "egress: [{hosts: [./*, data/*, ~data/store.data.svc.cluster.local]}]")
	expectText(t, outputOf(t, mesh, "lint"), `No findings`, `!MA2007`)
}

// The remedy names only the Sidecar of the proxies with large growth, so the other namespaces keep the new hosts.
func TestSidecarRemedyCountsOnlyItsNamespaces(t *testing.T) {
	base := meshtest.Namespaces("pay", "data", "shop") + httpServer("pay/bank") + httpServer("shop/web")
	for _, name := range strings.Fields("a b c d e f g h i j") {
		base += httpServer("data/" + name)
	}
	sidecar := func(hosts string) string {
		return meshtest.Object("Sidecar", "pay/default", "egress: [{hosts: ["+hosts+"]}]")
	}
	entry := meshtest.Object("ServiceEntry", "shop/api", "hosts: [a.example, b.example, c.example, d.example]", "resolution: DNS",
		"ports: [{number: 443, name: tls, protocol: TLS}]")
	_, out, _ := run(t, "diff", saveText(t, "base.yaml", base+sidecar("./*")), saveText(t, "head.yaml", base+sidecar("'*/*'")+entry),
		"--fail-on", "bytes>5%")
	expectText(t, strings.Join(strings.Fields(out), " "), `None of the steps below is enough`, `Sidecar pay/default`)
}
