package plugin_test

import (
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/plugin"
)

// TestScopeQuestions runs the commands in the table of docs/scope.md. The demo has 23 sidecars and 4 gateways,
// and a Sidecar limits the 2 cart pods to their namespace and redis.
func TestScopeQuestions(t *testing.T) {
	t.Setenv("COLUMNS", "200")
	answers := []string{
		`data/kafka .* headless, 2 ports, 5 endpoints, sent to 25 proxies`, `kafka.* \(headless\) +5 +25 `, `\nshop +11 +9 `,
		// Kafka has 5 pods with 2 ports, and a pod gets no listener for its own address.
		`(?s)25 of 27 proxies.*\n16 [^\n]* 10 .*no Sidecar applies.*\n5 +data/kafka +8 .*\n4 .*a gateway receives.*istiod pushes`,
		`25 proxies poll DNS`, `LARGEST RESOURCES`,
		`egress host "\./\*" imports`, `the Sidecar does not import`, `SERVICE FQDN`, `ClustersConfigDump`, `Service visibility`,
		`edge/egress +1 `, `^27 proxies receive 1\.\d MB`, `Headless Service data/kafka causes`, `^3 proxies receive`,
		`Sidecars`, `kind: Sidecar`, `Push cost`, `istiod has enough memory`,
		`(?s)1 ztunnel added.*Push cost: [1-9]`, `(?s)Proxy configuration: \+.*Push cost: [1-9]`, `MA3013`,
	}
	rows := regexp.MustCompile("\\?\\|`(.*)`\\|").FindAllStringSubmatch(manualPages(t)["docs/scope.md"], -1)
	for _, command := range []string{ // related questions that other commands answer
		"suggest", "suggest -o yaml", "diff --delete svc/data/kafka --all", "capacity", "diff -f nodes.yaml", "diff -f replicas.yaml",
		"diff -f workload.yaml --fail-on finding",
	} {
		rows = append(rows, []string{"", command})
	}
	if len(rows) != len(answers) {
		t.Fatalf("%d questions, but %d answers", len(rows), len(answers))
	}
	t.Chdir(t.TempDir())
	const node = "---\n{apiVersion: v1, kind: Node, metadata: {name: %s}}\n"
	write(t, "nodes.yaml", fmt.Sprintf(node+node, "a", "b"))
	cart := meshtest.Object("Deployment", "shop/cart-v1", "replicas: 9, selector: {matchLabels: {app: cart, version: v1}}",
		"template: {metadata: {labels: {app: cart, version: v1}}, spec: {serviceAccountName: cart, containers: [{name: app, image: app}]}}")
	write(t, "replicas.yaml", cart)
	write(t, "workload.yaml", strings.Replace(cart, "image:", "args: ['http://payment.billing:8080'], image:", 1))
	const app = "---\n{apiVersion: argoproj.io/v1alpha1, kind: Application, metadata: {name: %[1]s, namespace: argocd}, " +
		"spec: {destination: {name: %[1]s}, source: {repoURL: 'https://git.example/mesh', path: %[1]s}}}\n"
	write(t, "apps.yaml", fmt.Sprintf(app, "east")+fmt.Sprintf(app, "west"))
	for cluster, replicas := range map[string]int{"east": 2, "west": 3} {
		if err := os.Mkdir(cluster, 0o750); err != nil {
			t.Fatal(err)
		}
		write(t, cluster+"/mesh.yaml", meshtest.Namespaces("shop")+meshtest.Workload{Name: "shop/" + cluster, Replicas: replicas}.String())
	}
	inputs := strings.NewReplacer("nodes.yaml --demo", "nodes.yaml --demo=ambient", "west --demo", "west")
	for i, row := range rows {
		status, out, errs := run(t, docArguments(inputs.Replace(row[1]+" --demo"))...)
		if status > plugin.ExitYes || !regexp.MustCompile(answers[i]).MatchString(out) {
			t.Errorf("%s: exit code %d, want %s in:\n%s%s", row[1], status, answers[i], out, errs)
		}
	}
}

func TestLargeReportsFitOneScreen(t *testing.T) {
	t.Setenv("COLUMNS", "80")
	t.Chdir(t.TempDir())
	var mesh strings.Builder
	for team := range 40 {
		namespace := fmt.Sprint("team-", team)
		if mesh.WriteString(meshtest.Namespaces(namespace)); team < 30 {
			mesh.WriteString(meshtest.Object("AuthorizationPolicy", namespace+"/own", "rules: [{from: [{source: {namespaces: ["+namespace+"]}}]}]"))
		}
		for i := range 10 {
			name := fmt.Sprint(namespace, "/app", i)
			mesh.WriteString(meshtest.Workload{Name: name}.String() +
				meshtest.Object("Service", name, fmt.Sprintf("selector: {app: app%d}", i), "ports: [{name: http, port: 80}]"))
		}
	}
	write(t, "mesh.yaml", mesh.String())
	for command, want := range map[string]string{
		"scope": "400 Services in 40 namespaces", "scope team-1/app1": "400 of 400 services",
		"scope --host team-1/app1": "sent to 400 of 400 proxies",
		"access":                   "app0.team-30:80 +99", "access --only no-policy,no-proxy,plaintext": "100 services matching",
	} {
		_, out, errs := run(t, strings.Fields(command+" -f mesh.yaml")...)
		if strings.Count(out, "\n") > 60 || regexp.MustCompile(`.{81}`).MatchString(out) || !strings.Contains(out, "--all") ||
			!strings.Contains(strings.Join(strings.Fields(out), " "), want) {
			t.Errorf("%s: want 60 lines of 80 columns, with %q:\n%s%s", command, want, out, errs)
		}
	}
}

// TestHostPushEqualsDiff scales up a workload that has no proxy, so that only the Service's endpoints change.
func TestHostPushEqualsDiff(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, spec := range []string{"ports: [{name: tcp", "clusterIP: None, ports: [{name: tcp", "clusterIP: None, ports: [{name: http"} {
		for replicas, file := range map[int]string{2: "base.yaml", 3: "head.yaml"} {
			write(t, file, meshtest.Namespaces("shop")+meshtest.Workload{Name: "shop/web", Replicas: 5}.String()+
				meshtest.Object("Service", "shop/web", "selector: {app: web}, ports: [{name: http, port: 80}]")+
				meshtest.Workload{Name: "shop/db", Replicas: replicas, Labels: meshtest.NoSidecar}.String()+
				meshtest.Object("Service", "shop/db", "selector: {app: db}", spec+", port: 90}]"))
		}
		var host result.HostReport
		var diff result.Diff
		for command, into := range map[string]any{"scope --host db -f head.yaml": &host, "diff base.yaml head.yaml": &diff} {
			if _, out, errs := run(t, strings.Fields(command+" -o json "+recordedPushVersion)...); json.Unmarshal([]byte(out), into) != nil {
				t.Fatalf("%s: %s", command, errs)
			}
		}
		if got := host.Cost.PushBytes; got == 0 || got != diff.Push.Bytes {
			t.Errorf("%s: %d bytes, but diff pushes %d", spec, got, diff.Push.Bytes)
		}
	}
}
