package setup_test

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/load/settings"
	"github.com/mesh-audit/mesh-audit/plugin/internal/setup"
)

func discover(t *testing.T, files map[string]string) settings.File {
	t.Helper()
	t.Chdir(t.TempDir())
	var list []setup.File
	for name, text := range files {
		list = append(list, setup.File{Name: name, Text: text})
	}
	if err := setup.Create(list); err != nil {
		t.Fatal(err)
	}
	repo, err := setup.Discover(t.Context(), ".", nil)
	if err != nil {
		t.Fatal(err)
	}
	file, err := settings.Parse(settings.FileName, []byte(repo.Settings().Text))
	if err != nil {
		t.Fatal(err)
	}
	return file
}

func valueOf(t *testing.T, file settings.File, environment, key string) string {
	t.Helper()
	selected, err := file.Select(environment)
	if err != nil {
		t.Fatal(err)
	}
	return strings.Join(selected.Values(key), " ")
}

func service(port string) string {
	return "{apiVersion: v1, kind: Service, metadata: {name: web}, spec: {ports: [{port: " + port + "}]}}"
}

func TestGatewayIsMissingOnlyIfARouteNeedsOne(t *testing.T) {
	for gateway, want := range map[string]bool{"mesh": false, "edge/public": true} {
		discover(t, map[string]string{
			"web.yaml": service("80"),
			"route.yaml": "{apiVersion: networking.istio.io/v1, kind: VirtualService, metadata: {name: web}, " +
				"spec: {hosts: [web.example.com], gateways: [" + gateway + "], http: [{route: [{destination: {host: web}}]}]}}",
		})
		repo, err := setup.Discover(t.Context(), ".", nil)
		if err != nil {
			t.Fatal(err)
		}
		missing := repo.Environments[0].Missing
		if slices.ContainsFunc(missing, func(m setup.Missing) bool { return strings.Contains(m.What, "no Istio gateway") }) != want {
			t.Errorf("gateway %s: %v", gateway, missing)
		}
	}
}

func TestEachDestinationIsAnEnvironment(t *testing.T) {
	file := discover(t, map[string]string{
		"set.yaml": `apiVersion: argoproj.io/v1alpha1
kind: ApplicationSet
metadata: {name: web, namespace: argocd}
spec:
  generators: [{list: {elements: [{cluster: east}, {cluster: west}]}}]
  template:
    metadata: {name: "web-{{cluster}}"}
    spec: {source: {path: "apps/{{cluster}}"}, destination: {name: "{{cluster}}", namespace: shop}}`,
		"apps/east/web.yaml": service("80"), "apps/west/web.yaml": strings.Replace(service("80"), "web", "api", 1),
	})
	if names := file.Environments(); !slices.Equal(names, []string{"east", "west"}) || valueOf(t, file, "west", "destination") != "west" {
		t.Errorf("environments: %v", names)
	}
}

func TestPathsStayText(t *testing.T) {
	file := discover(t, map[string]string{"no: #1/web.yaml": service("80"), "1.30/web.yaml": service("81")})
	if got := valueOf(t, file, "no-1", "filename") + "|" + valueOf(t, file, "1-30", "filename"); got != "no: #1|1.30" {
		t.Errorf("paths: %s", got)
	}
}

func TestCreateWritesAllOrNothing(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := setup.Create([]setup.File{{Name: "old", Text: "old"}}); err != nil {
		t.Fatal(err)
	}
	err := setup.Create([]setup.File{{Name: "new"}, {Name: "old", Text: "replaced"}})
	text, _ := os.ReadFile("old")
	if _, statErr := os.Stat("new"); err == nil || statErr == nil || string(text) != "old" {
		t.Errorf("error %v, content %q", err, text)
	}
}

func TestCopiedDirectoryIsNotSplitByFile(t *testing.T) {
	files := map[string]string{
		"argo-prod/root.yaml": `{apiVersion: argoproj.io/v1alpha1, kind: Application, metadata: {name: shop},
  spec: {source: {path: k8s/prod}, destination: {namespace: default}}}`,
	}
	for _, name := range []string{"cart", "search", "web"} {
		files["k8s/prod/"+name+".yaml"] = strings.Replace(service("80"), "web", name, 1)
		files["k8s/staging/"+name+"/service.yaml"] = strings.Replace(service("81"), "web", name, 1)
	}
	if file := discover(t, files); len(file.Environments()) != 2 || valueOf(t, file, "staging", "filename") != "k8s/staging" {
		t.Errorf("environments: %v", file.Environments())
	}
}
