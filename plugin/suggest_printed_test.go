package plugin_test

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

var printedCommand = regexp.MustCompile(`(?m)^ +(?:\d\. [\w ]+: )?kubectl mesh-audit (.*)$`)

// runPrinted runs each command of a report, and returns their names.
func runPrinted(t *testing.T, report string) string {
	t.Helper()
	var names []string
	for _, match := range printedCommand.FindAllStringSubmatch(report, -1) {
		line, file, isRedirected := strings.Cut(match[1], " > ")
		args := docArguments(line)
		output := stdoutOf(t, args...)
		if isRedirected {
			write(t, file, string(output))
		}
		names = append(names, args[0])
	}
	return strings.Join(names, " ")
}

func TestCommandsOfSuggestWork(t *testing.T) {
	services := meshtest.Namespaces("shop", "data") + meshtest.Object("Service", "data/db", "ports: [{name: tcp, port: 5432}]") +
		meshtest.Object("Service", "data/old", "ports: [{name: http, port: 80}]")
	for args, want := range map[string]string{
		"--demo":                                      "suggest diff",
		"--demo=gateway-api":                          "suggest diff",
		"--demo -n billing --per workload":            "suggest diff",
		"--demo --canary deploy/catalog-v2":           "suggest diff",
		"-f mesh -R --traffic t.csv --all":            "snapshot suggest diff suggest",
		"-k mesh --traffic t.csv -n shop --exact":     "snapshot suggest diff suggest",
		"--on all.yaml -f all.yaml --traffic t.csv":   "suggest diff suggest",
		"--traffic t.csv --top 1 --context c --force": "snapshot suggest diff scope suggest",
	} {
		t.Run(args, func(t *testing.T) {
			t.Chdir(t.TempDir())
			if err := os.Mkdir("mesh", 0o700); err != nil {
				t.Fatal(err)
			}
			write(t, "mesh/mesh.yaml", services+meshtest.Workload{Name: "shop/web"}.String())
			write(t, "mesh/kustomization.yaml", "resources: [mesh.yaml]\n")
			write(t, "t.csv", "shop,web,db.data\n")
			cluster := assumedAnnotation.ReplaceAllString(string(stdoutOf(t, "complete", "-k", "mesh")), "")
			write(t, "all.yaml", cluster)
			status, report, stderr, _ := onClusterOf(t, cluster, nil, append([]string{"suggest"}, strings.Fields(args)...)...)
			if got := runPrinted(t, report); status != 0 || got != want {
				t.Errorf("exit code %d, and the commands %q, want %q\n%s%s", status, got, want, report, stderr)
			}
			if lines := strings.Count(report, "\n"); args == "--demo" && lines > 30 {
				t.Errorf("the report has %d lines:\n%s", lines, report)
			}
		})
	}
}

func TestRepairsOfTheCheckWork(t *testing.T) {
	t.Chdir(t.TempDir())
	wide := meshtest.Object("Sidecar", "shop/admin", "workloadSelector: {labels: {app: admin}}, egress: [{hosts: ['*/*']}]")
	sidecar := func(namespace, hosts string) string {
		return meshtest.Object("Sidecar", namespace+"/default", "egress: [{hosts: ["+hosts+"]}]")
	}
	mesh := meshtest.Namespaces("shop", "bank", "data") + meshtest.Object("Service", "data/db", "ports: [{name: tcp, port: 5432}]")
	for _, name := range []string{"shop/web", "shop/admin", "bank/teller", "data/loader"} {
		mesh += meshtest.Workload{Name: name}.String()
	}
	write(t, "mesh.yaml", mesh)
	write(t, "shop.yaml", wide+sidecar("shop", "./*"))
	write(t, "bank.yaml", sidecar("bank", "./*"))
	write(t, "t.csv", "shop,web,db.data\nbank,teller,db.data\nshop,admin,db.data\n")
	check := []string{"suggest", "-f", "mesh.yaml", "-f", "shop.yaml", "-f", "bank.yaml", "--traffic", "t.csv", "--check"}
	if status, report, _ := run(t, check...); status != 1 || runPrinted(t, report) != "suggest" {
		t.Fatalf("exit code %d\n%s", status, report)
	}
	stdoutOf(t, check...)
	const repaired = "data/db.data.svc.cluster.local, ./*"
	for name, want := range map[string]string{"shop.yaml": wide + sidecar("shop", repaired), "bank.yaml": sidecar("bank", repaired)} {
		if got, _ := os.ReadFile(name); string(got) != want {
			t.Errorf("%s is\n%s\nwant\n%s", name, got, want)
		}
	}
}

func TestRepairOfAClusterWorks(t *testing.T) {
	const argo = "argocd.argoproj.io/tracking-id: 'shop:networking.istio.io/Sidecar:shop/default'"
	for annotations, advice := range map[string]string{
		"": "kubectl apply -f sidecars.yaml", argo: "Commit the file. Argo CD Application shop",
	} {
		t.Chdir(t.TempDir())
		r := newReplay(t, 0)
		own := meshtest.Object("Sidecar", "shop/default", "egress: [{hosts: [./*]}]")
		write(t, "sidecars.yaml", own)
		write(t, r.sidecars, meshtest.Annotated(own, annotations))
		write(t, "t.json", string(r.metrics(r.outage, 15)))
		for _, flag := range []string{"--proxy-logs=false", "--proxy-logs"} {
			_, report, _, _ := onClusterOf(t, r.cluster(t, r.outage), r.logs(r.outage), "suggest", "--check", "--traffic", "t.json", flag)
			if !strings.Contains(report, advice) || annotations != "" && strings.Contains(report, "kubectl apply") {
				t.Errorf("want only the advice %q:\n%s", advice, report)
			}
			write(t, "sidecars.yaml", own)
			runPrinted(t, report)
			if got, _ := os.ReadFile("sidecars.yaml"); string(got) != strings.Replace(own, "./*", "data/db.data.svc.cluster.local, ./*", 1) {
				t.Errorf("after the commands of\n%s\nthe file is\n%s", report, got)
			}
		}
	}
}
